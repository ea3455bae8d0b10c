import com.google.gson.GsonBuilder;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.apache.iggy.client.blocking.IggyBaseClient;
import org.apache.iggy.client.blocking.http.IggyHttpClient;
import org.apache.iggy.client.blocking.tcp.IggyTcpClient;
import org.apache.iggy.consumergroup.Consumer;
import org.apache.iggy.identifier.ConsumerId;
import org.apache.iggy.identifier.StreamId;
import org.apache.iggy.identifier.TopicId;
import org.apache.iggy.message.HeaderKey;
import org.apache.iggy.message.HeaderValue;
import org.apache.iggy.message.Message;
import org.apache.iggy.message.Partitioning;
import org.apache.iggy.message.PollingStrategy;
import org.apache.iggy.topic.CompressionAlgorithm;
import org.apache.iggy.user.UserStatus;

/** The scenario for the Java client: the package doc of test/clients has what is given and printed. */
public class Client {
    static final Consumer READER = Consumer.of(1L);
    static final ConsumerId MEMBERS = ConsumerId.of("members");
    static final HeaderKey NUMBER = HeaderKey.fromString("number");

    static String[] addresses;
    static String transport;

    public static void main(String[] args) {
        addresses = args[0].split(",");
        transport = args[1];
        for (String step : List.of(args).subList(2, args.length)) {
            var facts = new LinkedHashMap<String, Object>(Map.of("step", step));
            try {
                facts.putAll(play(step));
            } catch (Exception e) {
                facts.put("error", e.getCause() == null ? e.toString() : e + ": " + e.getCause());
            }
            report(facts);
        }
        System.exit(0); // the client's threads would go on
    }

    static void report(Map<String, ?> facts) {
        System.out.println(new GsonBuilder().serializeNulls().create().toJson(facts));
    }

    static Map<String, ?> play(String step) throws Exception {
        return switch (step) {
            case "login" -> login();
            case "create" -> create();
            case "send" -> send();
            case "poll" -> poll();
            case "offsets" -> offsets();
            case "recreate" -> recreate();
            case "errors" -> errors();
            case "manage" -> manage();
            case "kinds" -> kinds();
            case "feed" -> feed();
            case "member" -> member();
            case "write" -> write();
            case "read" -> read();
            default -> throw new IllegalArgumentException(step);
        };
    }

    /** A client with one connection: only the one that joined a group can poll as its member. */
    static IggyBaseClient connect(String address) {
        if (transport.equals("http")) {
            return IggyHttpClient.builder().url("http://" + address).credentials("iggy", "iggy").buildAndLogin();
        }
        var hostAndPort = address.split(":");
        var builder = IggyTcpClient.builder()
                .host(hostAndPort[0])
                .port(Integer.valueOf(hostAndPort[1]))
                .credentials("iggy", "iggy")
                .connectionPoolSize(1);
        if (transport.equals("tls")) {
            builder.enableTls().tlsCertificate(System.getenv("CLIENT_CA"));
        }
        return builder.buildAndLogin();
    }

    // A stream and its only topic have one name.

    static void create(IggyBaseClient client, String name, long partitions) {
        client.streams().createStream(name);
        createTopic(client, name, name, partitions);
    }

    static void createTopic(IggyBaseClient client, String stream, String name, long partitions) {
        client.topics().createTopic(StreamId.of(stream), partitions, CompressionAlgorithm.None, BigInteger.ZERO, BigInteger.ZERO, Optional.empty(), name);
    }

    static void send(IggyBaseClient client, String name, Partitioning to, int first, int count) {
        var messages = IntStream.range(first, first + count)
                .mapToObj(n -> Message.of(String.valueOf(n), Map.of(NUMBER, HeaderValue.fromInt64(n))))
                .toList();
        client.messages().sendMessages(StreamId.of(name), TopicId.of(name), to, messages);
    }

    static List<Message> poll(IggyBaseClient client, String name, long partition, PollingStrategy strategy, long count, boolean commit) {
        return client.messages()
                .pollMessages(StreamId.of(name), TopicId.of(name), Optional.of(partition), READER, strategy, count, commit)
                .messages();
    }

    static List<Message> poll(IggyBaseClient client, String name, PollingStrategy strategy, long count) {
        return poll(client, name, 0, strategy, count, false);
    }

    static PollingStrategy from(long offset) {
        return PollingStrategy.offset(BigInteger.valueOf(offset));
    }

    static int number(Message message) {
        return Integer.parseInt(new String(message.payload()));
    }

    static List<Integer> numbers(List<Message> messages) {
        return messages.stream().map(Client::number).toList();
    }

    static Map<String, ?> login() {
        connect(addresses[0]).system().ping();
        return Map.of();
    }

    static Map<String, ?> create() {
        var client = connect(addresses[0]);
        create(client, "created", 3);
        var stream = client.streams().getStream(StreamId.of("created")).orElseThrow();
        var topic = client.topics().getTopic(StreamId.of("created"), TopicId.of("created")).orElseThrow();
        return Map.of("stream", stream.name(), "topic", topic.name(), "partitions", topic.partitionsCount());
    }

    static Map<String, ?> send() {
        var client = connect(addresses[0]);
        create(client, "sent", 3);
        for (int batch = 0; batch < 100; batch++) {
            send(client, "sent", Partitioning.messagesKey("key-" + batch % 6), batch * 100, 100);
        }
        var partitions = new ArrayList<List<Integer>>();
        int headers = 0;
        for (int partition = 0; partition < 3; partition++) {
            var read = new ArrayList<Integer>();
            partitions.add(read);
            for (var more = true; more; ) {
                var messages = poll(client, "sent", partition, from(read.size()), 1000, false);
                for (var m : messages) {
                    read.add(number(m));
                    var header = m.userHeaders().get(NUMBER);
                    headers += header != null && header.asInt64() == number(m) ? 1 : 0;
                }
                more = !messages.isEmpty();
            }
        }
        return Map.of("partitions", partitions, "headers", headers);
    }

    static Map<String, ?> poll() {
        var client = connect(addresses[0]);
        create(client, "polled", 1);
        for (int first = 0; first < 100; first += 10) {
            send(client, "polled", Partitioning.partitionId(0L), first, 10);
        }
        var fiftieth = poll(client, "polled", from(50), 1).get(0).header().timestamp();
        return Map.of(
                "offset", numbers(poll(client, "polled", from(40), 10)),
                "time", numbers(poll(client, "polled", PollingStrategy.timestamp(fiftieth), 10)),
                "first", numbers(poll(client, "polled", PollingStrategy.first(), 10)),
                "last", numbers(poll(client, "polled", PollingStrategy.last(), 10)),
                "next", numbers(poll(client, "polled", 0, PollingStrategy.next(), 10, true)),
                "next again", numbers(poll(client, "polled", 0, PollingStrategy.next(), 10, true)));
    }

    static Map<String, ?> offsets() {
        var client = connect(addresses[0]);
        create(client, "stored", 1);
        send(client, "stored", Partitioning.partitionId(0L), 0, 100);
        var stream = StreamId.of("stored");
        var topic = TopicId.of("stored");
        client.consumerOffsets().storeConsumerOffset(stream, topic, Optional.of(0L), READER, BigInteger.valueOf(41));
        var stored = client.consumerOffsets().getConsumerOffset(stream, topic, Optional.of(0L), READER).orElseThrow();
        var next = poll(client, "stored", PollingStrategy.next(), 1).get(0);
        return Map.of("stored", stored.storedOffset(), "next", number(next), "without", "deleting a stored offset");
    }

    static Map<String, ?> recreate() {
        var client = connect(addresses[0]);
        create(client, "again", 1);
        send(client, "again", Partitioning.partitionId(0L), 0, 10);
        client.topics().deleteTopic(StreamId.of("again"), TopicId.of("again"));
        client.streams().deleteStream(StreamId.of("again"));
        var gone = client.streams().getStream(StreamId.of("again")).isEmpty();
        create(client, "again", 1);
        send(client, "again", Partitioning.partitionId(0L), 7, 1);
        var messages = poll(client, "again", PollingStrategy.first(), 10);
        return Map.of("gone", gone, "offsets", messages.stream().map(m -> m.header().offset()).toList(), "numbers", numbers(messages));
    }

    interface Question {
        Object ask() throws Exception;
    }

    interface Command {
        void run() throws Exception;
    }

    static Question told(Command command) {
        return () -> {
            command.run();
            return "done";
        };
    }

    static Map<String, ?> errors() {
        var client = connect(addresses[0]);
        create(client, "there", 1);
        var missing = StreamId.of("missing");
        var there = StreamId.of("there");
        Map<String, Question> questions = Map.of(
                "get stream", () -> client.streams().getStream(missing).orElse(null),
                "get topic", () -> client.topics().getTopic(there, TopicId.of("missing")).orElse(null),
                "create topic", told(() -> createTopic(client, "missing", "missing", 1)),
                "send to stream", told(() -> send(client, "missing", Partitioning.partitionId(0L), 1, 1)),
                "send to partition", told(() -> send(client, "there", Partitioning.partitionId(5L), 1, 1)),
                "poll stream", () -> poll(client, "missing", PollingStrategy.first(), 1),
                "poll partition", () -> poll(client, "there", 5, PollingStrategy.first(), 1, false),
                "delete stream", told(() -> client.streams().deleteStream(missing)),
                "delete topic", told(() -> client.topics().deleteTopic(there, TopicId.of("missing"))));
        var answers = new LinkedHashMap<String, String>();
        questions.forEach((name, question) -> {
            try {
                answers.put(name, String.valueOf(question.ask()));
            } catch (Exception e) {
                answers.put(name, e.toString());
            }
        });
        return Map.of("answers", answers);
    }

    static Map<String, ?> manage() {
        var client = connect(addresses[0]);
        var stream = StreamId.of("created");
        var topic = TopicId.of("created");
        var tokens = client.personalAccessTokens();
        tokens.loginWithPersonalAccessToken(tokens.createPersonalAccessToken("managed", BigInteger.ZERO).token());
        var root = client.users().getUser(0L).orElseThrow();
        client.users().createUser("ada", "secret", UserStatus.Active, root.permissions());
        client.consumerGroups().createConsumerGroup(stream, topic, "managed");
        client.system().getClients().forEach(other -> client.system().getClient(other.clientId()));
        return Map.of(
                "users", client.users().getUsers().size(),
                "root", root.username(),
                "tokens", tokens.getPersonalAccessTokens().size(),
                "streams", client.streams().getStreams().size(),
                "topics", client.topics().getTopics(stream).size(),
                "groups", client.consumerGroups().getConsumerGroups(stream, topic).size(),
                "partitions", client.system().getStats().partitionsCount());
    }

    static Map<String, ?> kinds() {
        var client = connect(addresses[0]);
        client.messages().sendMessages(StreamId.of("kinds"), TopicId.of("kinds"), Partitioning.balanced(), List.of(Message.of("1")));
        var messages = poll(client, "kinds", PollingStrategy.first(), 10);
        return Map.of("headers", messages.stream().map(m -> m.userHeaders().size()).toList());
    }

    /** Sends 100 messages to each of four partitions, with numbers that follow those in the topic. */
    static Map<String, ?> feed() {
        var client = connect(addresses[0]);
        if (client.streams().getStream(StreamId.of("shared")).isEmpty()) {
            create(client, "shared", 4);
        }
        int first = client.topics().getTopic(StreamId.of("shared"), TopicId.of("shared")).orElseThrow().messagesCount().intValue();
        for (int partition = 0; partition < 4; partition++) {
            send(client, "shared", Partitioning.partitionId((long) partition), first + 100 * partition, 100);
        }
        return Map.of("sent", first + 400);
    }

    /** Reads as a member of a group, for ever. */
    static Map<String, ?> member() {
        var client = connect(addresses[0]);
        var stream = StreamId.of("shared");
        var topic = TopicId.of("shared");
        if (client.consumerGroups().getConsumerGroup(stream, topic, MEMBERS).isEmpty()) {
            client.consumerGroups().createConsumerGroup(stream, topic, "members");
        }
        client.consumerGroups().joinConsumerGroup(stream, topic, MEMBERS);
        while (true) {
            var polled = client.messages().pollMessages(stream, topic, Optional.empty(), Consumer.group(MEMBERS), PollingStrategy.next(), 10L, true);
            if (!polled.messages().isEmpty()) {
                report(Map.of("read", numbers(polled.messages())));
            }
        }
    }

    /** Returns what to do when the call has ended in time. */
    interface Call {
        Runnable with(IggyBaseClient client);
    }

    record Done(IggyBaseClient client, Runnable next) {}

    /**
     * Makes a call again and again. After an error, or 10 s without an answer, which the client does not always notice, it
     * connects to the next node.
     */
    static void forEver(Call call) throws InterruptedException {
        var threads = Executors.newCachedThreadPool();
        IggyBaseClient client = null;
        for (int node = 0; ; ) {
            var known = client;
            var address = addresses[node % addresses.length];
            var done = threads.submit(() -> {
                var used = known != null ? known : connect(address);
                return new Done(used, call.with(used));
            });
            try {
                client = done.get(10, TimeUnit.SECONDS).client();
                done.get().next().run();
            } catch (ExecutionException | TimeoutException e) {
                report(Map.of("failed", e.toString()));
                client = null;
                node++;
                Thread.sleep(100);
            }
        }
    }

    /** Sends for ever. What was not acknowledged is sent again, at another node if there is one. */
    static Map<String, ?> write() throws InterruptedException {
        create(connect(addresses[0]), "written", 1);
        var acked = new AtomicInteger();
        forEver(client -> {
            send(client, "written", Partitioning.partitionId(0L), acked.get(), 10);
            return () -> report(Map.of("acked", acked.addAndGet(10)));
        });
        return Map.of();
    }

    /** Reads everything that is written, for ever. */
    static Map<String, ?> read() throws InterruptedException {
        var offset = new AtomicLong();
        forEver(client -> {
            var messages = poll(client, "written", from(offset.get()), 100);
            return () -> {
                if (!messages.isEmpty()) {
                    offset.set(messages.get(messages.size() - 1).header().offset().longValue() + 1);
                    report(Map.of("read", numbers(messages)));
                }
            };
        });
        return Map.of();
    }
}
