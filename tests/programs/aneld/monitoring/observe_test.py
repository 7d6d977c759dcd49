"""The Prometheus and Grafana files are valid, and their queries use only metrics that the nodes export."""

import json
import os
import re
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.parse
import urllib.request

from tests.support.process import BINARIES, REPOSITORY, Dealer, Ring, free_ports, main, push_text, skip_file, wait_until

OBSERVE = REPOSITORY / "compose" / "observe"
TOOLS = REPOSITORY / "build" / "tools" / "usr" / "bin"
PROMTOOL = TOOLS / "promtool"


def run_tool(case, *command, **options):
    """Fails with what the tool said, unless it was content."""
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, **options)
    case.assertEqual(done.returncode, 0, done.stdout + done.stderr)
    return done.stdout + done.stderr


def read(*path):
    with open(os.path.join(REPOSITORY, *path), encoding="utf-8") as file:
        return file.read()


def dashboard_queries():
    dashboard = json.loads(read("compose", "observe", "grafana", "dashboards", "anel.json"))
    return [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]


class Prometheus:
    """A real one, with the configuration of the compose profile, but other targets and shorter timeouts."""

    def __init__(self, ring):
        self.port = free_ports(1)[0]
        self.folder = tempfile.TemporaryDirectory(prefix="anel-prometheus-")
        text = read("compose", "observe", "prometheus.yml")
        text = re.sub(r"(scrape|evaluation)_interval: \S+", r"\1_interval: 200ms", text)
        text = re.sub(r"(?m)^ +- cluster_sync_\d+:\d+\n", "", text)
        text = text.replace("/ring/shared_data", ring.data)
        text += "".join(f"          - 127.0.0.1:{port}\n" for port in ring.http)
        # Those that wait a minute would keep a test waiting as long.
        alarms = re.sub(r"for: 1m", "for: 0s", read("compose", "observe", "alarms.yml"))
        for name, content in (("prometheus.yml", text), ("alarms.yml", alarms)):
            with open(os.path.join(self.folder.name, name), "w", encoding="utf-8") as file:
                file.write(content)
        self.log = open(os.path.join(self.folder.name, "log"), "w+", encoding="utf-8")
        self.process = subprocess.Popen(
            [TOOLS / "prometheus", f"--config.file={self.folder.name}/prometheus.yml",
             f"--storage.tsdb.path={self.folder.name}/data", f"--web.listen-address=127.0.0.1:{self.port}"],
            stdout=self.log, stderr=self.log)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.log.close()
        self.folder.cleanup()

    def ask(self, path, **arguments):
        """What it answers; None: it does not yet."""
        if self.process.poll() is not None:
            self.log.seek(0)
            raise AssertionError(f"Prometheus ended: {self.log.read()}")
        try:
            url = f"http://127.0.0.1:{self.port}/api/v1/{path}?{urllib.parse.urlencode(arguments)}"
            with urllib.request.urlopen(url, timeout=10) as answer:
                return json.loads(answer.read())["data"]
        except urllib.error.HTTPError as error:
            if error.code == 503:
                return None
            raise AssertionError(f"{arguments}: {error.read().decode()}") from error
        except OSError:
            return None

    def values(self, query):
        answer = self.ask("query", query=query)
        return [float(sample["value"][1]) for sample in answer["result"]] if answer else []

    def alarms(self):
        """{(name, instance)} of those that fire. Not AnelViewsChange: on a busy machine a node may need several views to
        get in, and then that one is right to sound for ten minutes."""
        answer = self.ask("alerts") or {"alerts": []}
        return {(alert["labels"]["alertname"], alert["labels"].get("instance")) for alert in answer["alerts"]
                if alert["state"] == "firing" and alert["labels"]["alertname"] != "AnelViewsChange"}


class Observe(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with Ring(BINARIES, 1, http=True) as ring:
            ring.wait_healthy()
            with open(f"{ring.data}/.anel/last-upload", "w", encoding="ascii") as file:
                file.write("0\n")
            ring.anel("backup", "--update", ring.data, f"{ring.folder}/backup")
            ring.anel("read", ring.data, "--reader", "billing")
            wait_until(lambda: ring.status(0)["readers"], "the node knows the reader")
            wait_until(lambda: "anel_backup_age_seconds" in ring.metrics(), "the node knows the backup")
            # The names as they are asked for: a histogram is asked for by its parts.
            cls.names = {re.sub(r"\{.*", "", name) for name in ring.metrics()}
        # programs.anel.gateway.gateway compares this page with a running gateway.
        cls.names |= set(re.findall(r"anel_gateway_\w+", read("docs", "reference", "gateway.md")))

    def assert_known(self, query):
        asked = set(re.findall(r"\banel_\w+", query))
        self.assertTrue(asked or query.startswith("up{"), query)
        self.assertEqual(asked - self.names, set(), query)

    def assert_rules(self, interval, series, **tests):
        inputs = [{"series": name, "values": values} for name, values in series.items()]
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump({"rule_files": [str(OBSERVE / "alarms.yml")], "evaluation_interval": "10s",
                       "tests": [{"interval": interval, "input_series": inputs, **tests}]}, file)
            file.flush()
            run_tool(self, PROMTOOL, "test", "rules", file.name)

    def test_prometheus_accepts_the_metrics(self):
        with Ring(BINARIES, 1, http=True) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "counted")
            self.assertEqual(run_tool(self, PROMTOOL, "check", "metrics", input=ring.get("/metrics")[2]), "")

    def test_prometheus_accepts_its_configuration_and_alert_rules(self):
        # Only the containers have the file of the token.
        run_tool(self, PROMTOOL, "check", "config", "--syntax-only", os.path.join(OBSERVE, "prometheus.yml"))
        rules = read("compose", "observe", "alarms.yml")
        queries = re.findall(r"expr: (.*)", rules)
        self.assertGreater(len(queries), 5)
        for query in queries:
            self.assert_known(query)

    def test_the_dashboard_queries_only_metrics_that_exist(self):
        queries = dashboard_queries()
        self.assertGreater(len(queries), 15)
        for query in queries:
            self.assert_known(query)
        # Whether they are queries at all, Prometheus can tell when they stand in a file of rules.
        rules = {"groups": [{"name": "dashboard", "rules": [
            {"record": f"query:{index}", "expr": query.replace("$__rate_interval", "1m")}
            for index, query in enumerate(queries)]}]}
        run_tool(self, PROMTOOL, "check", "rules", "/dev/stdin", input=json.dumps(rules))

    def test_prometheus_scrapes_the_nodes_of_the_compose_file(self):
        compose = read("compose", "docker-compose.yml")
        nodes = re.findall(r"(?m)^  (cluster_sync_\d+):$", compose)
        port = re.search(r"ANEL_HTTP_PORT: (\d+)", compose).group(1)
        targets = re.findall(r"(?m)^ +- (cluster_sync_\d+:\d+)$", read("compose", "observe", "prometheus.yml"))
        self.assertEqual(targets, [f"{node}:{port}" for node in nodes])
        self.assertEqual(len(targets), 5)

    def test_a_real_prometheus_fires_the_alerts_for_a_killed_node(self):
        with Ring(BINARIES, 3, http=True) as ring:
            ring.wait_healthy()
            targets = [f"127.0.0.1:{port}" for port in ring.http]
            with Prometheus(ring) as prometheus, Dealer(ring, 0, "counted", 7) as client:
                wait_until(lambda: prometheus.values("sum(up)") == [3], "Prometheus has asked all nodes")
                wait_until(lambda: prometheus.alarms() == set(), "no alarm sounds")
                client.hello()
                for number in range(1, 4):
                    client.push(number, [[0, b"counted"]])
                    client.receive_ack(number)
                wait_until(lambda: prometheus.values("max(anel_sequence)") == [3], "the messages are counted")
                for query in dashboard_queries():
                    query = query.replace("$__rate_interval", "1m")
                    wait_until(lambda query=query: prometheus.values(query), f"{query} has an answer")
                ring.nodes[2].kill()
                wanted = {("AnelNotAnswering", targets[2]), ("AnelNodeGone", targets[0]), ("AnelNodeGone", targets[1])}
                wait_until(lambda: prometheus.alarms() == wanted, "who is gone and who misses it is told")
                ring.nodes[2].start()
                wait_until(lambda: prometheus.alarms() == set(), "and that all are there again")

    def test_each_alert_fires_when_it_should_and_not_before(self):
        # series of an instance, a value each 10 s; {alarm: when it is silent, and when it sounds}
        series = {
            'anel_taking_pushes{instance="a"}': "1x5 0x60",
            'anel_members{instance="a"}': "5x5 4x60",
            'anel_nodes_expected{instance="a"}': "5x66",
            'anel_log_copies{instance="a"}': "3x5 2x60",
            'anel_log_copies_wanted{instance="a"}': "3x66",
            'anel_warnings{instance="a"}': "0x5 1x60",
            'anel_slow_acks{instance="a"}': "0x5 1x60",
            'anel_sessions_resumable{instance="a"}': "79x5 80x60",
            'anel_sessions_limit{instance="a"}': "100x66",
            'up{job="anel",instance="a"}': "1x5 0x60",
            'anel_round{instance="a"}': "1+1x66",
            'anel_durable_round{instance="a"}': "1+1x5 6x60",
            'anel_rounds_disk_full_total{instance="a"}': "0x5 1x60",
            'anel_disk_size_bytes{instance="a"}': "3000x66",
            'anel_disk_available_bytes{instance="a"}': "1050-10x66",
            'anel_time_seconds{instance="a"}': "0+10x5 9000+10x60",
            'anel_views_unplanned_total{instance="a"}': "1x5 9x60",
            'anel_rejects_total{instance="a"}': "0x5 1x60",
            'anel_gateway_refused_requests_total{instance="a"}': "_x6 1x60",
            'anel_gateway_failed_handshakes_total{instance="a"}': "0x5 9x60",
            'anel_gateway_held_seconds{instance="a"}': "0x5 0+10x60",
            'anel_sequence{instance="a"}': "0+1x400",
            'anel_backup_age_seconds{instance="a"}': "0+10x400",
            'anel_upload_age_seconds{instance="a"}': "0+10x400",
            'anel_backups_failed{instance="a"}': "0x5 1x60",
            'anel_backup_blocks_retention{instance="a"}': "0x5 1x400",
            'anel_reader_sequence{instance="a",reader="stuck"}': "0x400",
            'anel_reader_sequence{instance="a",reader="a little late"}': "0x9 0+1x390",
        }
        sounds = {"AnelRefusesClients": "80s", "AnelNodeGone": "130s", "AnelNotAnswering": "130s",
                  "AnelCopyMissing": "130s", "AnelWarning": "130s", "AnelAcksSlow": "70s", "AnelSessionsFilling": "70s",
                  "AnelNotDurable": "100s", "AnelDiskFull": "70s", "AnelViewsChange": "70s", "AnelRejects": "70s",
                  "AnelBackupTooOld": "62m", "AnelGatewayRefuses": "70s", "AnelGatewayHandshakesFail": "70s", "AnelGatewayHolds": "110s",
                  "AnelUploadTooOld": "62m", "AnelReaderBehind": "62m", "AnelDiskFilling": "130s", "AnelClockWrong": "130s",
                  "AnelBackupFails": "70s", "AnelBackupFillsDisk": "17m"}
        named = re.findall(r"alert: (\w+)", read("compose", "observe", "alarms.yml"))
        self.assertEqual(set(named), set(sounds))
        for alarm, late in sounds.items():
            text = re.search(rf"alert: {alarm}\n(?: +#.*\n)?(?: +.*\n)*? +annotations: {{summary: \"(.*)\"}}",
                             read("compose", "observe", "alarms.yml")).group(1).replace("{{ $labels.instance }}", "a")
            labels = {} if alarm in ("AnelNotDurable", "AnelBackupTooOld", "AnelUploadTooOld") else {"instance": "a"}
            labels |= {"job": "anel"} if alarm == "AnelNotAnswering" else {}
            labels |= {"reader": "stuck"} if alarm == "AnelReaderBehind" else {}
            sounding = [{"exp_labels": labels, "exp_annotations": {"summary": text}}]
            with self.subTest(alarm=alarm):
                self.assert_rules("10s", series, alert_rule_test=[{"eval_time": "50s", "alertname": alarm, "exp_alerts": []},
                                                                  {"eval_time": late, "alertname": alarm, "exp_alerts": sounding}])

    def test_a_healthy_ring_does_not_hide_another_at_any_scrape_interval(self):
        series = {'anel_round{ring="good"}': "9000+50x200", 'anel_durable_round{ring="good"}': "8999+50x200",
                  'anel_round{ring="idle"}': "7x200", 'anel_durable_round{ring="idle"}': "7x200",
                  'anel_round{ring="bad"}': "1+50x200", 'anel_durable_round{ring="bad"}': "1x200",
                  'anel_round{ring="stuck"}': "1 2x200", 'anel_durable_round{ring="stuck"}': "1x200"}
        for metric in "anel_backup_age_seconds", "anel_upload_age_seconds":
            series |= {f'{metric}{{ring="good"}}': "60x200", f'{metric}{{ring="bad"}}': "9000x200"}
        series |= {'anel_gateway_refused_requests_total{ring="good",code="422"}': "_ 1+1x200"}
        firing = [("AnelNotDurable", "bad"), ("AnelNotDurable", "stuck"), ("AnelBackupTooOld", "bad"), ("AnelUploadTooOld", "bad")]
        samples = [{"labels": f'{{alertname="{name}",ring="{ring}"}}', "value": 1} for name, ring in firing]
        for interval in "5s", "15s", "60s":
            tests = [{"expr": 'count by (alertname, ring) (ALERTS{alertstate="firing"})', "eval_time": f"{seconds}s",
                      "exp_samples": samples} for seconds in range(180, 300, 10)]
            with self.subTest(interval=interval):
                self.assert_rules(interval, series, promql_expr_test=tests)

    def test_a_rolling_restart_and_an_idempotency_conflict_count_for_no_alert(self):
        with Ring(BINARIES, 3, http=True) as ring:
            ring.wait_healthy()
            before = ring.metrics(0)
            for node in ring.nodes[1:] * 2:
                node.stop()
                node.start()
                ring.wait_healthy()
            codes = [ring.anel("send", "--nodes", ring.addresses().split(",")[0], "--idempotency-key", "one", text).returncode for text in "ab"]
            self.assertEqual(codes, [0, 1])
            grown = {name: value - before.get(name, 0) for name, value in ring.metrics(0).items()}
            self.assertEqual((grown["anel_rejects_total"], grown["anel_rejects_routine_total"] > 0), (0, True))
            self.assertGreaterEqual(grown["anel_views_total"] - grown["anel_views_unplanned_total"], 4)

    def test_the_alerts_match_the_documentation(self):
        documented = read("docs", "reference", "alerts.md").split("\n## Alerts")[1].split("\n## ")[0]
        for metric in set(re.findall(r"anel_\w+", read("compose", "observe", "alarms.yml"))):
            self.assertIn(metric, documented)


if __name__ == "__main__":
    if not PROMTOOL.exists():
        skip_file("Prometheus could not be had")
    main()
