// Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.
// Usage: java -cp '/usr/share/java/*:.' Push 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
// It cannot use a ring with keys, because Debian 12's JeroMQ does not support CURVE.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.security.SecureRandom;
import java.util.*;
import java.util.regex.*;
import org.msgpack.jackson.dataformat.MessagePackFactory;
import org.zeromq.ZMQ;

public class Push {
    /** Retrying will not help. */
    static final Set<String> FINAL = Set.of("too_large", "malformed", "conflict", "session_retired", "wrong_name");
    static final ObjectMapper MSGPACK = new ObjectMapper(new MessagePackFactory());

    /** The node is silent, or cannot serve us now. */
    static class Unavailable extends Exception {
        Unavailable(String why) { super(why); }
    }

    static void fail(String why) {
        System.err.println(why);
        System.exit(1);
    }

    static String[] expandPorts(String addresses) {
        List<String> nodes = new ArrayList<>();
        for (String address : addresses.split(",")) {
            String invalid = "invalid address '" + address + "': expected HOST:PORT or HOST:FIRST..LAST";
            Matcher parts = Pattern.compile("(.+):(\\d+)(?:\\.\\.(\\d+))?").matcher(address);
            if (!parts.matches()) fail(invalid);
            int first = Integer.parseInt(parts.group(2));
            int last = parts.group(3) == null ? first : Integer.parseInt(parts.group(3));
            if (last < first) fail(invalid);
            for (int port = first; port <= last; port++) nodes.add(parts.group(1) + ":" + port);
        }
        return nodes.toArray(String[]::new);
    }

    /** Returns null at the end. BufferedReader would also split at a carriage return, and replace invalid UTF-8. */
    static byte[] nextLine() throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        int next;
        while ((next = System.in.read()) >= 0 && next != '\n') line.write(next);
        return next < 0 && line.size() == 0 ? null : line.toByteArray();
    }

    static List<Object> nextBatch() throws IOException {
        List<Object> batch = new ArrayList<>();
        for (byte[] line; batch.size() < 100 && (line = nextLine()) != null; ) {
            batch.add(List.of(System.currentTimeMillis() * 1000, line));
            if (System.in.available() == 0) break; // do not wait for more input
        }
        return batch;
    }

    static void ask(ZMQ.Socket socket, Object... request) throws IOException {
        List<Object> frame = new ArrayList<>(List.of(1));
        frame.addAll(List.of(request));
        socket.send(MSGPACK.writeValueAsBytes(frame));
    }

    /** The next answer of this kind. */
    static JsonNode answer(ZMQ.Socket socket, String wanted) throws IOException, Unavailable {
        for (byte[] frame; (frame = socket.recv()) != null; ) {
            JsonNode answer = MSGPACK.readTree(frame);
            String kind = answer.get(1).asText();
            if (kind.equals(wanted)) return answer;
            boolean isFeedPort = answer.path(3).isTextual();
            if (kind.equals("reject") && (isFeedPort || FINAL.contains(answer.get(4).asText()))) fail("refused: " + answer);
            if (kind.equals("reject") || kind.equals("busy")) throw new Unavailable(answer.toString());
        }
        throw new Unavailable("no answer; if it is running, it may need a key, but this example cannot use ANEL_KEY");
    }

    public static void main(String[] arguments) throws Exception {
        if (!System.getenv().getOrDefault("ANEL_KEY", "").isEmpty()) {
            fail("cannot use ANEL_KEY: JeroMQ 0.3.6 does not support CURVE; pipe the lines to anel send -");
        }
        String[] nodes = expandPorts(arguments[0]);
        String id = arguments[1];
        long instance = new SecureRandom().nextLong();
        long sessionEpoch = 0; // from the first node's welcome
        long sent = 0;  // the highest client sequence sent to any node
        long acked = 0; // the highest durable client sequence
        List<Object> batch = nextBatch();
        ZMQ.Context context = ZMQ.context(1);

        for (int turn = 0; ; turn++) {
            ZMQ.Socket socket = context.socket(ZMQ.DEALER);
            socket.setLinger(0);
            socket.setReceiveTimeOut(2000);
            socket.setSendTimeOut(2000);
            socket.connect("tcp://" + nodes[turn % nodes.length]);
            try {
                ask(socket, "hello", id, instance, sent, sessionEpoch);
                JsonNode welcome = answer(socket, "welcome");
                if (sent == 0) {
                    acked = welcome.get(3).asLong();
                    sessionEpoch = welcome.get(5).get("session_epoch").asLong();
                }
                if (welcome.get(3).asLong() < acked) fail("a restore has lost acknowledged lines");
                while (!batch.isEmpty()) {
                    sent = acked + batch.size();
                    ask(socket, "push", id, instance, acked + 1, batch);
                    while (answer(socket, "ack").get(3).asLong() < sent) {}
                    acked = sent;
                    batch = nextBatch();
                }
                ask(socket, "bye", id, instance);
                try { answer(socket, "bye"); } catch (Unavailable late) {} // all messages are already durable
                System.exit(0);
            } catch (Unavailable unavailable) {
                System.err.println(nodes[turn % nodes.length] + ": " + unavailable.getMessage());
                socket.close(); // resend the batch to the next node; the ring deduplicates it
                Thread.sleep(100);
            }
        }
    }
}
