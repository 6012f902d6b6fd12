import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.ClusterResource;
import org.apache.kafka.common.ClusterResourceListener;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The application of mod.rs with Kafka's own client.
 *
 * <p>Application KEY=VALUE..: role (producer or consumer), name, bootstrap (once for each cluster), topics, partitions, rate, group,
 * patience and closing in milliseconds, user, password; client.KEY=VALUE is a setting of the client. The standard input takes
 * `move ADDRESS` and `stop`; the standard output has the lines of event.rs.
 */
public abstract class Application {
    /** Records that may wait for their acknowledgement. */
    static final int MOST_PENDING = 10_000;
    /** Between two clients. */
    static final long BREATH_NANOS = 200_000_000;
    /** After the standard input has ended. */
    static final long LONGEST_END_MILLIS = 30_000;

    static PrintStream out;

    final Map<String, String> options;
    final Map<String, Object> settings = new HashMap<>();
    final Deque<String> addresses = new ArrayDeque<>();
    final String[] topics;
    final Duration patience;
    final Duration closing;
    /** What the client learned last of the cluster that it is connected to. */
    volatile String cluster = "?";

    /** Why a client can't continue. */
    static final class Failure extends Exception {
        final boolean isGone;

        Failure(String reason, boolean isGone) {
            super(reason);
            this.isGone = isGone;
        }

        Failure(Exception error) {
            this(error.getClass().getSimpleName() + ": " + error.getMessage(), error instanceof TimeoutException);
        }
    }

    Application(Map<String, String> options, List<String> addresses) {
        this.options = options;
        this.addresses.addAll(addresses);
        topics = options.get("topics").split(",");
        patience = Duration.ofMillis(Long.parseLong(options.get("patience")));
        closing = Duration.ofMillis(Long.parseLong(options.get("closing")));
        settings.put("reconnect.backoff.ms", "50");
        settings.put("reconnect.backoff.max.ms", "500");
        if (options.containsKey("user")) {
            settings.put("security.protocol", "SASL_PLAINTEXT");
            settings.put("sasl.mechanism", "PLAIN");
            settings.put("sasl.jaas.config", String.format(
                    "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"%s\";",
                    options.get("user"), options.get("password")));
        }
    }

    /** Makes a client for the first address. */
    abstract void open() throws Failure;

    /** Does what is to be done, for some milliseconds. */
    abstract void step() throws Failure;

    /** Ends the client, if there is one; what it has begun may take so long. */
    abstract void close(Duration within);

    static synchronized void say(Object... parts) {
        StringBuilder line = new StringBuilder();
        for (Object part : parts) {
            line.append(line.length() == 0 ? "" : "\t").append(String.valueOf(part).replaceAll("\\s+", " "));
        }
        out.println(line);
    }

    final void run(BlockingQueue<String> orders) {
        while (true) {
            String order = null;
            String reason = "told to";
            Duration within = closing;
            try {
                settings.put("bootstrap.servers", addresses.getFirst());
                open();
                while ((order = orders.poll()) == null) {
                    step();
                }
            } catch (Failure failure) {
                reason = failure.getMessage();
                within = failure.isGone ? Duration.ZERO : closing;
            }
            close(within);
            if ("stop".equals(order)) {
                return;
            }
            say("left", addresses.getFirst(), reason);
            if (order == null) {
                addresses.addLast(addresses.removeFirst());
                LockSupport.parkNanos(BREATH_NANOS);
            } else {
                String address = order.substring("move ".length());
                addresses.remove(addresses.size() == 1 ? addresses.getFirst() : address);
                addresses.addFirst(address);
            }
        }
    }

    final class Writer extends StringSerializer implements ClusterResourceListener {
        @Override
        public void onUpdate(ClusterResource resource) {
            cluster = resource.clusterId();
        }
    }

    final class Reader extends StringDeserializer implements ClusterResourceListener {
        @Override
        public void onUpdate(ClusterResource resource) {
            cluster = resource.clusterId();
        }
    }

    private static final class Producer extends Application {
        private record Numbered(String topic, int partition, long sequence, long created) {}

        private final int partitions;
        private final long interval;
        private final Map<String, Long> sequences = new HashMap<>();
        /** What was not acknowledged, in the order in which it was made. */
        private final ConcurrentSkipListMap<Long, Numbered> pending = new ConcurrentSkipListMap<>();
        private long made;
        private long next = System.nanoTime();
        private KafkaProducer<String, String> client;
        private volatile long progress;
        private volatile Exception refusal;

        Producer(Map<String, String> options, List<String> addresses) {
            super(options, addresses);
            partitions = Integer.parseInt(options.get("partitions"));
            interval = 1_000_000_000L / Long.parseLong(options.get("rate"));
            settings.put("acks", "all");
            settings.put("enable.idempotence", "true");
            // This application decides itself when a cluster is gone.
            settings.put("delivery.timeout.ms", Integer.MAX_VALUE);
            settings.put("max.block.ms", patience.toMillis());
            settings.put("request.timeout.ms", "5000");
        }

        @Override
        void open() throws Failure {
            refusal = null;
            progress = System.nanoTime();
            try {
                client = new KafkaProducer<>(settings, new StringSerializer(), new Writer());
            } catch (KafkaException error) {
                throw new Failure(error);
            }
            for (Map.Entry<Long, Numbered> entry : pending.entrySet()) {
                send(entry.getKey(), entry.getValue());
            }
        }

        @Override
        void step() throws Failure {
            if (pending.isEmpty()) {
                progress = System.nanoTime();
            }
            while (System.nanoTime() - next >= 0 && pending.size() < MOST_PENDING) {
                next = Math.max(next + interval, System.nanoTime() - 1_000_000_000L);
                Numbered record = make();
                pending.put(made, record);
                say("sent", record.topic, record.partition, options.get("name"), record.sequence);
                send(made, record);
            }
            check();
            if (System.nanoTime() - progress > patience.toNanos()) {
                throw new Failure("nothing is acknowledged", true);
            }
            LockSupport.parkNanos(Math.min(Math.max(next - System.nanoTime(), 100_000), 5_000_000));
        }

        private Numbered make() {
            int place = (int) (made++ % ((long) topics.length * partitions));
            String topic = topics[place / partitions];
            int partition = place % partitions;
            long sequence = sequences.merge(topic + "-" + partition, 1L, Long::sum) - 1;
            return new Numbered(topic, partition, sequence, System.currentTimeMillis());
        }

        private void send(long order, Numbered record) throws Failure {
            String value = String.join(" ", options.get("name"), String.valueOf(record.partition),
                    String.valueOf(record.sequence), String.valueOf(record.created));
            client.send(
                    new ProducerRecord<>(record.topic, record.partition, record.created, String.valueOf(record.sequence), value),
                    (metadata, error) -> answered(order, record, metadata, error));
            check();
        }

        private void answered(long order, Numbered record, RecordMetadata metadata, Exception error) {
            if (error == null) {
                say("acknowledged", cluster, record.topic, record.partition, metadata.offset(), options.get("name"), record.sequence);
                pending.remove(order);
                progress = System.nanoTime();
            } else if (refusal == null) {
                refusal = error;
            }
        }

        private void check() throws Failure {
            if (refusal != null) {
                throw new Failure(refusal);
            }
        }

        @Override
        void close(Duration within) {
            if (client != null) {
                client.close(within);
                client = null;
            }
        }
    }

    private static final class Consumer extends Application {
        private KafkaConsumer<String, String> client;
        private long heard;

        Consumer(Map<String, String> options, List<String> addresses) {
            super(options, addresses);
            settings.put("group.id", options.get("group"));
            settings.put("auto.offset.reset", "earliest");
            // What the last poll gave is processed before the next one, which commits it.
            settings.put("enable.auto.commit", "true");
            settings.put("auto.commit.interval.ms", "200");
            // A cluster that comes back waits so long for the members that it had.
            settings.put("session.timeout.ms", "6000");
        }

        @Override
        void open() throws Failure {
            heard = System.nanoTime();
            try {
                client = new KafkaConsumer<>(settings, new StringDeserializer(), new Reader());
                client.subscribe(Arrays.asList(topics));
            } catch (KafkaException error) {
                throw new Failure(error);
            }
        }

        @Override
        void step() throws Failure {
            try {
                ConsumerRecords<String, String> records = client.poll(Duration.ofMillis(50));
                for (ConsumerRecord<String, String> record : records) {
                    String[] parts = String.valueOf(record.value()).split(" ");
                    if (parts.length == 4) {
                        say("processed", cluster, record.topic(), record.partition(), record.offset(), parts[0], parts[2]);
                    }
                }
                if (!records.isEmpty()) {
                    heard = System.nanoTime();
                } else if (System.nanoTime() - heard > patience.toNanos()) {
                    // A busy cluster must not look dead, except where a short patience asks for a quick move.
                    client.listTopics(patience.toSeconds() > 5 ? patience : Duration.ofSeconds(1));
                    heard = System.nanoTime();
                }
            } catch (KafkaException error) {
                throw new Failure(error);
            }
        }

        @Override
        void close(Duration within) {
            if (client != null) {
                client.close(CloseOptions.timeout(within));
                client = null;
            }
        }
    }

    public static void main(String[] arguments) {
        out = System.out;
        // For what the client logs.
        System.setOut(System.err);
        Map<String, String> options = new HashMap<>();
        List<String> addresses = new ArrayList<>();
        Map<String, String> settings = new HashMap<>();
        for (String argument : arguments) {
            String[] pair = argument.split("=", 2);
            if (pair[0].equals("bootstrap")) {
                addresses.add(pair[1]);
            } else if (pair[0].startsWith("client.")) {
                settings.put(pair[0].substring("client.".length()), pair[1]);
            } else {
                options.put(pair[0], pair[1]);
            }
        }
        boolean isProducer = options.get("role").equals("producer");
        Application application = isProducer ? new Producer(options, addresses) : new Consumer(options, addresses);
        application.settings.putAll(settings);
        BlockingQueue<String> orders = new LinkedBlockingQueue<>();
        Thread listener = new Thread(() -> listen(orders));
        listener.setDaemon(true);
        listener.start();
        application.run(orders);
        Runtime.getRuntime().halt(0);
    }

    /** Takes orders from the standard input; its end is a stop, too, and nothing lives much longer. */
    private static void listen(BlockingQueue<String> orders) {
        try (BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            String line;
            while ((line = lines.readLine()) != null) {
                orders.add(line);
            }
            orders.add("stop");
            Thread.sleep(LONGEST_END_MILLIS);
        } catch (IOException | InterruptedException error) {
            error.printStackTrace();
        }
        Runtime.getRuntime().halt(1);
    }
}
