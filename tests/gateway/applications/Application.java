import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.Stores;

/** The applications of Kafka's Java clients. ../README.md describes their arguments and their journal. */
public class Application {
    static final int PARTITIONS = 2;
    static String name, bootstrap, authority;
    static volatile boolean stopping;

    public static void main(String[] arguments) throws Exception {
        name = arguments[0];
        bootstrap = arguments[1];
        authority = arguments[2];
        for (String role : List.of(arguments).subList(3, arguments.length)) {
            Callable<Void> work = () -> switch (role) {
                case "idempotent" -> produce(role);
                case "transactional" -> transact(role);
                case "streams" -> count(role);
                case "member-1", "member-2" -> consume(role, Map.of("group.id", name + ".classic"));
                case "kip848-1", "kip848-2" -> consume(role, Map.of("group.id", name + ".kip848", "group.protocol", "consumer"));
                case "latest" -> consume(role, Map.of("group.id", name + ".latest", "auto.offset.reset", "latest"));
                case "groupless" -> consume(role, Map.of());
                case "groupless_latest" -> consume(role, Map.of("auto.offset.reset", "latest"));
                default -> throw new IllegalArgumentException(role);
            };
            new Thread(() -> {
                try {
                    work.call();
                } catch (Throwable error) {
                    error.printStackTrace();
                    note(role, "fatal", describe(error));
                }
            }, role).start();
        }
        System.in.readAllBytes();
        stopping = true;
    }

    static synchronized void note(String role, String event, Object detail) {
        String text = detail.toString().replaceAll("[\"\\\\\\p{Cntrl}]", " ");
        System.out.println("[" + System.currentTimeMillis() + ",\"" + role + "\",\"" + event + "\",\"" + text + "\"]");
    }

    static String describe(Throwable error) {
        return error + (error.getCause() == null ? "" : ": " + describe(error.getCause()));
    }

    static Properties settings(String role) {
        Properties settings = new Properties();
        settings.putAll(Map.of(
            "bootstrap.servers", bootstrap, "client.id", name + "." + role, "security.protocol", "SASL_SSL",
            "ssl.truststore.type", "PEM", "ssl.truststore.location", authority, "sasl.mechanism", "SCRAM-SHA-256",
            "sasl.jaas.config",
            "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"app\" password=\"app-secret\";"));
        return settings;
    }

    static ProducerRecord<String, String> record(String topic, int partition, int number) {
        return new ProducerRecord<>(name + topic, partition, "key-" + partition, "" + number);
    }

    static Void produce(String role) throws Exception {
        try (var producer = new KafkaProducer<>(settings(role), new StringSerializer(), new StringSerializer())) {
            for (int number = 0; !stopping; number++) {
                note(role, "sent", number);
                var record = record(".plain", number % PARTITIONS, number);
                producer.send(record, (at, error) -> {
                    if (error != null) note(role, "error", describe(error));
                    else note(role, "acked", at.topic() + " " + at.partition() + " " + at.offset() + " " + record.value());
                });
                Thread.sleep(300);
            }
        }
        return null;
    }

    static Void transact(String role) throws Exception {
        Properties settings = settings(role);
        settings.put("transactional.id", name + ".txn");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (int number = 0; !stopping; number++) {
                note(role, "sent", number);
                producer.beginTransaction();
                try {
                    for (int partition = 0; partition < PARTITIONS; partition++) producer.send(record(".txn", partition, number));
                    producer.flush();
                    repeatOnTimeout(role, producer::commitTransaction);
                    note(role, "committed", number);
                } catch (KafkaException error) {
                    note(role, "aborted", number + " " + describe(error));
                    repeatOnTimeout(role, producer::abortTransaction);
                }
                Thread.sleep(1000);
            }
        }
        return null;
    }

    /** After a timeout, the producer allows nothing but the same call. */
    static void repeatOnTimeout(String role, Runnable call) {
        for (int attempt = 1; ; attempt++) {
            try {
                call.run();
                return;
            } catch (TimeoutException error) {
                if (attempt == 3) throw error;
                note(role, "error", describe(error));
            }
        }
    }

    static Void consume(String role, Map<String, String> own) throws Exception {
        Properties settings = settings(role);
        settings.putAll(Map.of("isolation.level", "read_committed", "auto.offset.reset", "earliest"));
        settings.putAll(own);
        List<String> topics = List.of(name + ".plain", name + ".txn");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            if (own.containsKey("group.id")) {
                consumer.subscribe(topics, new Rebalances(role));
            } else {
                List<TopicPartition> all = new ArrayList<>();
                for (String topic : topics) {
                    for (int partition = 0; partition < PARTITIONS; partition++) all.add(new TopicPartition(topic, partition));
                }
                consumer.assign(all);
            }
            while (!stopping) {
                try {
                    for (var record : consumer.poll(Duration.ofSeconds(1))) {
                        note(role, "read", record.topic() + " " + record.partition() + " " + record.offset() + " " + record.value());
                    }
                } catch (KafkaException error) {
                    note(role, "error", describe(error));
                    Thread.sleep(1000);
                }
            }
        }
        return null;
    }

    record Rebalances(String role) implements ConsumerRebalanceListener {
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            note(role, "rebalance", "assigned " + partitions);
        }

        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            note(role, "rebalance", "revoked " + partitions);
        }

        public void onPartitionsLost(Collection<TopicPartition> partitions) {
            note(role, "rebalance", "lost " + partitions);
        }
    }

    /** Each partition has one key. Without a cache, the output of each key is 1, 2, 3 and so on. */
    static Void count(String role) throws Exception {
        Properties settings = settings(role);
        settings.putAll(Map.of(
            "application.id", name + ".streams", "processing.guarantee", "exactly_once_v2",
            "state.dir", Files.createTempDirectory(Path.of("."), "streams-state").toString()));
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(name + ".plain", Consumed.with(Serdes.String(), Serdes.String()))
            .groupByKey()
            .count(Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("counts")).withCachingDisabled())
            .toStream()
            .mapValues(count -> count.toString())
            .peek((key, count) -> note(role, "counted", key + " " + count))
            .to(name + ".counts", Produced.with(Serdes.String(), Serdes.String()));
        try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
            streams.setStateListener((state, before) -> {
                if (state == KafkaStreams.State.REBALANCING) note(role, "rebalance", "after " + before);
            });
            streams.setUncaughtExceptionHandler(error -> {
                note(role, "fatal", describe(error));
                return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
            });
            streams.start();
            while (!stopping) Thread.sleep(200);
        }
        return null;
    }
}
