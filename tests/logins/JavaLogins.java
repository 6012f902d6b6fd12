import java.io.FileReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;

/** Logs in with each properties file by Kafka's own client, and creates a delegation token with the first one. */
public class JavaLogins {
  public static void main(String[] files) throws Exception {
    for (String file : files) {
      Properties properties = new Properties();
      properties.load(new FileReader(file));
      try (Admin admin = Admin.create(properties)) {
        admin.describeCluster().clusterId().get();
        if (file.equals(files[0])) {
          var token = admin.createDelegationToken().delegationToken().get();
          Files.writeString(Path.of("delegation-token"), token.tokenInfo().tokenId() + " " + token.hmacAsBase64String() + "\n");
        }
      }
      System.out.println("Java's client logs in with " + file);
    }
    System.exit(0);
  }
}
