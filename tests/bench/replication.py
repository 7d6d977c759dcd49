"""A ring on three NATS servers, compared with publishing to the same servers directly, and with three members of etcd."""

import contextlib
import functools

from tests.bench import events, measure, peers, rings
from tests.bench.rows import Limit, Row, in_turn, side

CLIENTS = (1, 5, 50)


def waiting_clients(clients, sync_delay_us=0):
    # A client moves to the holder after 16 acks, which takes longer with slow syncs.
    options = {"clients": clients, "warm_up": measure.warm_up(clients) + sync_delay_us / 2000, "processes": "true"}

    def runs(place, turns, seconds):
        with rings.replicated(place, sync_delay_us) as ring:
            def running(_):
                return contextlib.nullcontext(ring)
            sides = {"anel": side(running, lambda *_: measure.load(place, "library", seconds, rings.ports_of(ring), **options)),
                     "nats": side(running, lambda *_: measure.load(place, "nats", seconds, [4222],
                                                                   hosts=",".join(ring.nats.hosts), **options))}
            if not sync_delay_us:
                sides["etcd"] = side(functools.partial(peers.Etcd, members=3),
                                     lambda _, etcd, length: measure.load(place, "etcd", length, etcd.ports, **options))
            return in_turn(sides)(place, turns, seconds)
    limit = Limit("rate, against JetStream", lambda run: run["anel"]["messages_per_second"] / run["nats"]["messages_per_second"],
                  at_least=0.81)
    name, note = ("-slow", f", with syncs delayed by {sync_delay_us / 1000:g} ms") if sync_delay_us else ("", " and etcd")
    return Row(f"replicated-{clients}{name}", f"{clients} x 1 in flight on NATS, against JetStream{note}", runs,
               [limit] if clients > 1 else [], turns=5)


def bulk_events(place, turns, seconds):
    """NATS compresses replicated messages above 8 KiB even with compression off, so this load consists of realistic events
    instead of one repeated letter."""
    lines = b"".join(events.events_of(place, day) for day in range(1 if place.quick else 10))

    def once(_, ring, __):
        return {"messages_per_second": lines.count(b"\n") / events.send(place, ring, lines, "service")}
    return in_turn({"shared": side(functools.partial(rings.shared, nodes=3), once),
                    "replicated": side(rings.replicated, once)})(place, turns, seconds)


def rows():
    return [*map(waiting_clients, CLIENTS), waiting_clients(5, sync_delay_us=2000),
            Row("bulk-events", "`anel send` with JSON events, on one folder and on NATS", bulk_events, turns=5)]
