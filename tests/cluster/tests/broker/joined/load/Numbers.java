// Kafka's idempotent producer writes 0, 1, 2, ... to each partition until its standard input ends. See java_numbers.rs.
//   Numbers.java BOOTSTRAP TOPIC PARTITIONS RECORDS_PER_SECOND
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class Numbers {
    public static void main(String[] arguments) {
        String topic = arguments[1];
        int partitions = Integer.parseInt(arguments[2]);
        long nanosPerNumber = 1_000_000_000L * partitions / Long.parseLong(arguments[3]);
        AtomicBoolean isStopped = new AtomicBoolean();
        Thread reader = new Thread(() -> {
            try {
                System.in.readAllBytes();
            } catch (java.io.IOException error) {
                error.printStackTrace();
            }
            isStopped.set(true);
        });
        reader.setDaemon(true);
        reader.start();
        // Without linger, and with small batches, several requests are in flight when a leader changes.
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "linger.ms", 0, "batch.size", 2048);
        long number = 0;
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            // The rate counts from when the topic is known.
            producer.partitionsFor(topic);
            for (long began = System.nanoTime(); !isStopped.get(); number++) {
                String value = String.format("%0100d", number);
                for (int partition = 0; partition < partitions; partition++) {
                    long sent = System.nanoTime();
                    String name = "number " + number + " of partition " + partition;
                    producer.send(new ProducerRecord<>(topic, partition, null, value), (written, error) -> {
                        long micros = (System.nanoTime() - sent) / 1_000;
                        System.out.println(error == null ? "acknowledged " + micros : "failed " + name + ": " + error);
                    });
                }
                LockSupport.parkNanos(began + (number + 1) * nanosPerNumber - System.nanoTime());
            }
        }
        System.out.println("sent " + number);
    }
}
