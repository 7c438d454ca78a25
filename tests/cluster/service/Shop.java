import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.net.InetSocketAddress;
import java.util.Set;
import java.util.concurrent.Executors;
import javax.xml.transform.Templates;
import javax.xml.transform.TransformerException;
import javax.xml.transform.TransformerFactory;
import javax.xml.transform.stream.StreamResult;
import javax.xml.transform.stream.StreamSource;

/** Renders each page with XSLT. The first requests wait until the JVM has loaded and compiled that code. */
public class Shop {
  static final Set<String> PAGES = Set.of("/", "/products", "/cart", "/checkout");
  static final String ITEMS = "<items>" + "<item price='3.5'/><item price='12'/>".repeat(50) + "</items>";
  static final String STYLE = """
      <ul xsl:version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
        <xsl:for-each select="//item"><li><xsl:value-of select="format-number(@price, '0.00')"/></li></xsl:for-each>
      </ul>""";
  static Templates templates;

  static synchronized Templates templates() throws TransformerException {
    if (templates == null) templates = TransformerFactory.newInstance().newTemplates(new StreamSource(new StringReader(STYLE)));
    return templates;
  }

  static void answer(HttpExchange exchange) throws IOException {
    try (exchange) {
      boolean isPage = PAGES.contains(exchange.getRequestURI().getPath());
      if (isPage) {
        Thread.sleep(20);
        templates().newTransformer().transform(new StreamSource(new StringReader(ITEMS)), new StreamResult(new StringWriter()));
      }
      exchange.getResponseHeaders().add("X-Version", System.getenv("VERSION"));
      exchange.getResponseHeaders().add("X-Expected", "true");
      exchange.sendResponseHeaders(isPage && Math.random() < 0.003 ? 500 : 200, -1);
    } catch (InterruptedException | TransformerException error) {
      throw new IOException(error);
    }
  }

  public static void main(String[] arguments) throws IOException {
    var server = HttpServer.create(new InetSocketAddress(System.getenv("POD_IP"), 8080), 0);
    server.createContext("/", Shop::answer);
    server.setExecutor(Executors.newFixedThreadPool(32));
    server.start();
  }
}
