// Counts the records of each partition of a topic with Kafka Streams, exactly once, and writes for each record how many
// came before it. So the output of a topic of 0, 1, 2, ... equals it only if input, repartition topic and state are exact.
// Arguments: bootstrap servers, input topic, output topic, folder for the state. Ends with its standard input.

import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;

public class Count {
    static class KeyByPartition extends ContextualProcessor<String, String, Integer, String> {
        @Override
        public void process(Record<String, String> record) {
            context().forward(record.withKey(context().recordMetadata().orElseThrow().partition()));
        }
    }

    public static void main(String[] arguments) throws Exception {
        var builder = new StreamsBuilder();
        builder.stream(arguments[1], Consumed.with(Serdes.String(), Serdes.String()))
            .process(KeyByPartition::new)
            .groupByKey(Grouped.with(Serdes.Integer(), Serdes.String()))
            .count()
            .toStream()
            .mapValues(count -> Long.toString(count - 1))
            .to(arguments[2], Produced.with(Serdes.Integer(), Serdes.String(), (topic, key, value, all) -> Optional.of(Set.of(key))));
        var settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("application.id", arguments[2]);
        settings.put("state.dir", arguments[3]);
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("replication.factor", "3");
        settings.put("num.stream.threads", "2");
        settings.put("commit.interval.ms", "1000");
        settings.put("transaction.timeout.ms", "60000");
        settings.put("statestore.cache.max.bytes", "0");
        settings.put("dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");
        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.setStateListener((state, before) -> {
                System.out.println("state " + state);
                if (state == KafkaStreams.State.ERROR) System.exit(1);
            });
            streams.start();
            System.in.readAllBytes();
        }
    }
}
