package example;

import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/** Exposes what Spring Cloud has read from the Consul API. */
@SpringBootApplication
@RestController
public class App {
  private final DiscoveryClient discovery;
  private final Environment environment;

  App(DiscoveryClient discovery, Environment environment) {
    this.discovery = discovery;
    this.environment = environment;
  }

  @GetMapping("/instances/{service}")
  List<String> instances(@PathVariable("service") String service) {
    return discovery.getInstances(service).stream().map(i -> i.getUri().toString()).toList();
  }

  @GetMapping("/greeting")
  String greeting() {
    return environment.getProperty("greeting", "");
  }

  public static void main(String[] args) {
    SpringApplication.run(App.class, args);
  }
}
