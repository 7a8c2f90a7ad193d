import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.WatchOption;
import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;

/**
 * Sends one burst with jetcd. The arguments and the steps are described in
 * packages/testing/end-to-end/src/bursts/burst.ts. jetcd always reads its watch streams, and
 * canceling a future does not cancel its call.
 */
public class Burst {
  private static final int WATCHED_PUTS = 20;
  private static final int SMALL_PUTS = 10;

  public static void main(String[] args) {
    // The client's threads would keep the process alive after an exception.
    try {
      run(args);
      System.exit(0);
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  private static void run(String[] args) throws Exception {
    int count = Integer.parseInt(args[3]);
    ByteSequence value = bytes("x".repeat(Integer.parseInt(args[4])));
    int watches = Integer.parseInt(args[6]);

    ClientBuilder builder = Client.builder().endpoints(args[0]).retryMaxAttempts(0);
    builder.maxInboundMessageSize(Integer.MAX_VALUE);
    if (args[0].startsWith("https:")) {
      builder.sslContext(ssl -> ssl.trustManager(new File(args[1]))).authority("localhost");
    }
    Client client = builder.build();
    KV kv = client.getKVClient();
    long revision = kv.put(bytes("value"), value).get().getHeader().getRevision();

    Semaphore events = new Semaphore(0);
    for (int i = 0; i < watches; i++) {
      client.getWatchClient().watch(
          bytes("watched"),
          WatchOption.builder().withRevision(revision).build(),
          Watch.listener(response -> events.release(response.getEvents().size()), Burst::print));
    }
    for (int i = 0; i < WATCHED_PUTS; i++) {
      kv.put(bytes("watched"), bytes("x".repeat(100_000))).get();
    }
    System.out.println("ready");
    System.in.read();

    List<CompletableFuture<?>> calls = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      boolean isPut = args[2].equals("put");
      calls.add(report(isPut ? kv.put(bytes("burst/" + i), value) : kv.get(bytes("value"))));
    }
    for (int i = 0; i < SMALL_PUTS; i++) report(kv.put(bytes("small"), bytes("x"))).get();
    for (CompletableFuture<?> call : calls) call.get();
    events.acquire(watches * WATCHED_PUTS);
  }

  private static CompletableFuture<?> report(CompletableFuture<?> call) {
    return call.handle((response, error) -> {
      if (error != null) print(error);
      return null;
    });
  }

  private static void print(Throwable error) {
    System.out.println(error.toString().replace('\n', ' '));
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}
