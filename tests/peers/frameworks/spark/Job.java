import org.apache.spark.api.java.function.VoidFunction2;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** Resumes from its checkpoint, and prints each value that the topic has now. */
public class Job {
  public static void main(String[] arguments) throws Exception {
    SparkSession spark = SparkSession.builder().master("local[1]").config("spark.ui.enabled", "false")
        .config("spark.driver.host", "127.0.0.1").getOrCreate();
    spark.sparkContext().setLogLevel("WARN");
    VoidFunction2<Dataset<Row>, Long> print =
        (batch, id) -> batch.collectAsList().forEach(row -> System.out.println("RECORD " + row.getString(0)));
    spark.readStream().format("kafka").option("kafka.bootstrap.servers", arguments[0]).option("subscribe", arguments[1])
        .option("kafka.isolation.level", "read_committed").option("startingOffsets", "earliest").load()
        .selectExpr("CAST(value AS STRING)").writeStream().option("checkpointLocation", arguments[2])
        .trigger(Trigger.AvailableNow()).foreachBatch(print).start().awaitTermination();
    System.exit(0);
  }
}
