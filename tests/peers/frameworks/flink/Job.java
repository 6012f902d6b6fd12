import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;

/** Resumes from the last savepoint, prints each value up to the given one, and stops with a savepoint. */
public class Job {
  private static final CountDownLatch LAST = new CountDownLatch(1);

  public static void main(String[] arguments) throws Exception {
    String last = arguments[3];
    Path state = Files.createDirectories(Path.of(arguments[2]));
    Path pointer = state.resolve("newest");
    Configuration configuration = new Configuration();
    configuration.setString("rest.bind-address", "127.0.0.1");
    configuration.setString("restart-strategy.type", "none");
    if (Files.exists(pointer)) {
      configuration.setString("execution.state-recovery.path", Files.readString(pointer));
    }
    var environment = StreamExecutionEnvironment.createLocalEnvironment(1, configuration);
    KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(arguments[0]).setTopics(arguments[1])
        .setProperty("isolation.level", "read_committed").setValueOnlyDeserializer(new SimpleStringSchema()).build();
    environment.fromSource(source, WatermarkStrategy.noWatermarks(), "kafka").uid("kafka").filter(value -> {
      System.out.println("RECORD " + value);
      if (value.equals(last)) {
        LAST.countDown();
      }
      return true;
    }).sinkTo(new DiscardingSink<>());
    var job = environment.executeAsync();
    if (!LAST.await(2, TimeUnit.MINUTES)) {
      System.exit(1);
    }
    Files.writeString(pointer, job.stopWithSavepoint(false, state.toUri().toString(), SavepointFormatType.CANONICAL).get());
    System.exit(0);
  }
}
