"""A gateway that is flooded during an outage stays within its memory limit."""

import re
import select

from tests.programs.anel.gateway import gateway_test
from tests.programs.anel.gateway.gateway_test import bearer, zstd
from tests.support.gateway import read_response, request_bytes
from tests.support.process import REPOSITORY, TIMEOUT, check_memory, main


class Flood(gateway_test.GatewayTest):
    def test_a_flooded_gateway_stays_within_the_default_memory_limits(self):
        limits = [re.search(pattern, (REPOSITORY / path).read_text())[1] for path, pattern in [
            ("programs/package/debian/anel-gateway.service", r"MemoryMax=(\d+)G"), ("compose/docker-compose.yml", r"mem_limit: (\d+)g"),
            ("compose/kubernetes/gateway/gateway.yaml", r"limits: {memory: (\d+)Gi")]]
        tokens = [f"{number:016}" for number in range(8)]
        self.tokens.write_text("".join(f"sender{token} {token}\n" for token in tokens))
        gateway, dense = self.start("--tokens", self.tokens), zstd(b"\1" * 2**26)
        for token in tokens:
            gateway.post("/message", b"first", bearer(token))
        self.node.pause()
        for token in tokens[:4]:  # uploads that never finish
            self.enterContext(gateway.connect(request_bytes("/lines", b"x" * 2**26, f"Authorization: Bearer {token}")[:-1]))
        held = [self.enterContext(gateway.connect(request_bytes("/lines?headers=a", dense, "A: 1", "Content-Encoding: zstd",
                                                                f"Authorization: Bearer {token}"))) for token in tokens]
        self.assertEqual(read_response(select.select(held, [], [], TIMEOUT)[0][0])[0], 503)
        self.assertGreaterEqual(gateway.metric("held_bytes", bearer(tokens[0])), 5 * 2**26)
        check_memory("memory of a flooded gateway, MiB", gateway.memory_mib("VmHWM"), 1024 * min(map(int, limits)))


if __name__ == "__main__":
    main()
