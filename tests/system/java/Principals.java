import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;

/** Prints the principal that a Kafka broker gives each certificate on standard input. */
public class Principals {
  public static void main(String[] arguments) throws Exception {
    for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(System.in)) {
      System.out.write((((X509Certificate) certificate).getSubjectX500Principal().getName() + "\n").getBytes(StandardCharsets.UTF_8));
    }
    System.out.flush();
  }
}
