"""A TCP proxy that simulates a high-latency link to a local port."""

import asyncio
import contextlib
import threading


@contextlib.contextmanager
def slow_link(port, round_trip, host="127.0.0.1", on_answer=lambda data: None):
    """Yields the address of a proxy that adds `round_trip` seconds of latency to connections to `port`. on_answer() is
    called with all data that comes back from the port."""
    loop = asyncio.new_event_loop()

    async def forward(reader, writer, on_data=lambda data: None):
        in_flight = asyncio.Queue()

        async def deliver():
            with contextlib.closing(writer):
                while (part := await in_flight.get())[1]:
                    await asyncio.sleep(part[0] - loop.time())
                    writer.write(part[1])
                await asyncio.sleep(part[0] - loop.time())

        async def collect():
            with contextlib.suppress(OSError):
                while data := await reader.read(65536):
                    on_data(data)
                    in_flight.put_nowait((loop.time() + round_trip / 2, data))
            in_flight.put_nowait((loop.time() + round_trip / 2, b""))
        await asyncio.gather(deliver(), collect())

    async def serve(near_reader, near_writer):
        with contextlib.closing(near_writer), contextlib.suppress(asyncio.CancelledError):
            far_reader, far_writer = await asyncio.open_connection(host, port)
            with contextlib.closing(far_writer):
                await asyncio.gather(forward(near_reader, far_writer), forward(far_reader, near_writer, on_answer))

    async def finish():
        server.close()
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    server = loop.run_until_complete(asyncio.start_server(serve, "127.0.0.1", 0))
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    try:
        yield f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
    finally:
        asyncio.run_coroutine_threadsafe(finish(), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()
