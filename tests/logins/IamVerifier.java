import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.security.Provider;
import java.security.Security;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.*;
import javax.security.auth.Subject;
import javax.security.auth.callback.*;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.spi.LoginModule;
import javax.security.sasl.*;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.*;
import org.apache.kafka.common.security.oauthbearer.internals.secured.BasicOAuthBearerToken;
import software.amazon.awssdk.auth.credentials.*;
import software.amazon.awssdk.auth.signer.Aws4Signer;
import software.amazon.awssdk.auth.signer.params.Aws4PresignerParams;
import software.amazon.awssdk.http.*;
import software.amazon.awssdk.regions.Region;

/**
 * Lets Apache Kafka accept AWS_MSK_IAM and MSK's OAUTHBEARER tokens: the AWS SDK's signer recomputes each signature. Every
 * access key has the same secret, and is the principal.
 */
public class IamVerifier implements LoginModule {
  private static final String SECRET = "canary";

  static {
    Security.addProvider(new Provider("IamVerifier", "1", "AWS_MSK_IAM for tests") {
      {
        put("SaslServerFactory.AWS_MSK_IAM", Factory.class.getName());
      }
    });
  }

  public void initialize(Subject subject, CallbackHandler handler, Map<String, ?> state, Map<String, ?> options) {}
  public boolean login() { return true; }
  public boolean commit() { return true; }
  public boolean abort() { return false; }
  public boolean logout() { return true; }

  static Instant signedAt(Map<String, String> fields) {
    var format = DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'");
    return LocalDateTime.parse(fields.get("x-amz-date"), format).toInstant(ZoneOffset.UTC);
  }

  static Instant expiry(Map<String, String> fields) {
    return signedAt(fields).plusSeconds(Long.parseLong(fields.get("x-amz-expires")));
  }

  /** Returns the access key if the signature is valid. */
  static String verify(Map<String, String> fields) {
    String[] scope = fields.get("x-amz-credential").split("/");
    String token = fields.get("x-amz-security-token");
    AwsCredentials credentials =
        token == null ? AwsBasicCredentials.create(scope[0], SECRET) : AwsSessionCredentials.create(scope[0], SECRET, token);
    var request = SdkHttpFullRequest.builder().method(SdkHttpMethod.GET).protocol("https").host(fields.get("host"))
        .appendRawQueryParameter("Action", "kafka-cluster:Connect").build();
    var parameters = Aws4PresignerParams.builder().awsCredentials(credentials).signingName("kafka-cluster")
        .signingRegion(Region.of(scope[2])).signingClockOverride(Clock.fixed(signedAt(fields), ZoneOffset.UTC))
        .expirationTime(expiry(fields)).build();
    String expected = Aws4Signer.create().presign(request, parameters).rawQueryParameters().get("X-Amz-Signature").get(0);
    if (!expected.equals(fields.get("x-amz-signature"))) {
      throw new SaslAuthenticationException("Access denied");
    }
    return scope[0];
  }

  public static class Factory implements SaslServerFactory {
    public String[] getMechanismNames(Map<String, ?> properties) { return new String[] {"AWS_MSK_IAM"}; }

    public SaslServer createSaslServer(String mechanism, String protocol, String name, Map<String, ?> properties, CallbackHandler handler) {
      return new Server();
    }
  }

  static class Server implements SaslServer {
    private String accessKey;

    @SuppressWarnings("unchecked")
    public byte[] evaluateResponse(byte[] payload) throws SaslException {
      try {
        Map<String, String> fields = new ObjectMapper().readValue(payload, Map.class);
        if (!"2020_10_22".equals(fields.get("version"))) {
          throw new SaslAuthenticationException("Invalid version");
        }
        accessKey = verify(fields);
        return "{\"version\":\"2020_10_22\",\"request-id\":\"1\"}".getBytes(StandardCharsets.UTF_8);
      } catch (IOException error) {
        throw new SaslException("The payload is not JSON", error);
      }
    }

    public String getMechanismName() { return "AWS_MSK_IAM"; }
    public boolean isComplete() { return accessKey != null; }
    public String getAuthorizationID() { return accessKey; }
    public byte[] unwrap(byte[] bytes, int offset, int length) { throw new IllegalStateException(); }
    public byte[] wrap(byte[] bytes, int offset, int length) { throw new IllegalStateException(); }
    public Object getNegotiatedProperty(String name) { return null; }
    public void dispose() {}
  }

  public static class Bearer implements AuthenticateCallbackHandler {
    public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {}
    public void close() {}

    public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
      for (Callback callback : callbacks) {
        if (callback instanceof OAuthBearerValidatorCallback validator) {
          validate(validator);
        } else if (!(callback instanceof OAuthBearerExtensionsValidatorCallback)) {
          throw new UnsupportedCallbackException(callback);
        }
      }
    }

    private static void validate(OAuthBearerValidatorCallback callback) {
      try {
        URI url = URI.create(new String(Base64.getUrlDecoder().decode(callback.tokenValue()), StandardCharsets.UTF_8));
        Map<String, String> fields = new HashMap<>(Map.of("host", url.getHost()));
        for (String pair : url.getRawQuery().split("&")) {
          String[] parts = pair.split("=", 2);
          fields.put(parts[0].toLowerCase(), URLDecoder.decode(parts[1], StandardCharsets.UTF_8));
        }
        callback.token(new BasicOAuthBearerToken(callback.tokenValue(), Set.of(), expiry(fields).toEpochMilli(), verify(fields), null));
      } catch (RuntimeException error) {
        callback.error("invalid_token", null, null);
      }
    }
  }
}
