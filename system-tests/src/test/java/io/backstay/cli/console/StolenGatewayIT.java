package io.backstay.cli.console;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Await;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BucketAddress;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import io.backstay.net.NettyNetwork;
import io.backstay.platform.Env;
import io.backstay.server.GroupDialer;
import io.backstay.server.HelloHandshake;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rules W1 and W15: an attacker has the gateway's key, and tries everything at every server. */
@Tag("system")
class StolenGatewayIT {
  /** Queries that reveal only names, sizes and states, and the report about its own host. */
  private static final Set<String> ANSWERED =
      Set.of(
          "DescribeServer",
          "DescribeCatalogNode",
          "DescribeWorker",
          "ListVolumes",
          "ListPoints",
          "ListVms",
          "ListCaptures",
          "SummarizePoints",
          "OutlinePointCoverage",
          "ReadCatalog",
          "ListSchedules",
          "ListRuns",
          "ShowRun",
          "ShowSchedules",
          "FindDefaultPaths",
          "QueryPaths",
          "ReportHost");

  /** A genuine signature, so that a command is not refused merely for a forged one. */
  private SignedContent record;

  @Test
  void aGatewayWithoutATokenCanOnlyReadStatusAndRemovingItShutsItOut(@TempDir Path directory)
      throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"), "--gateways", "1")) {
      Path disk = Files.write(directory.resolve("disk"), new byte[1 << 20]);
      group.runChecked("volume", "add", "vol0", "--kind", "plain", "--device", disk.toString());
      group.runChecked("backup", "full", "vol0");
      ServerConfig stolen =
          ServerConfig.read(new GroupLayout(directory.resolve("group")).serverConfigFile("g0"));
      try (NettyNetwork network =
          new NettyNetwork(ServerProcess.credentials(stolen), Env.system())) {
        GroupDialer dialer =
            new GroupDialer(
                network,
                new HelloHandshake(stolen.group(), "g0", "thief", Optional::empty, Env.system()));
        Set<String> answered = new TreeSet<>();
        JsonNode servers = group.runChecked("server", "list");
        record = signedRecord(dialer, stolen);
        for (JsonNode server : servers)
          for (Message message : everything())
            try (Channel channel =
                dialer.dial(server.path("name").asText(), server.path("address").asText())) {
              if (!isRefused(channel, message)) answered.add(name(message));
            }

        assertThat(answered).isEqualTo(new TreeSet<>(ANSWERED));
        assertThat(group.runChecked("point", "list", "vol0")).hasSize(1);

        group.runChecked("server", "remove", "g0");
        for (JsonNode server : servers)
          if (!server.path("name").asText().equals("g0"))
            Await.until(server + " refuses the key", () -> isShutOut(dialer, server));
      }
    }
  }

  private static SignedContent signedRecord(GroupDialer dialer, ServerConfig stolen)
      throws Exception {
    try (Channel channel = dialer.dial("c0", stolen.catalog())) {
      channel.send(Frame.of(new Message.Request(new Command.ReadCatalog())));
      Reply reply = ((Message.Response) channel.receive().message()).reply();
      return ((Reply.CatalogRecords) reply).volumeRecords().getFirst();
    }
  }

  /** Other refusals, such as {@code unknown-operation}, would mean that the rights allowed it. */
  private static boolean isRefused(Channel channel, Message message) throws Exception {
    channel.send(Frame.of(message));
    Frame frame = channel.receive();
    frame.payload().close();
    return frame.message() instanceof Message.Response(Reply.Refused refused)
        && Set.of(ErrorCode.NOT_AUTHORISED, ErrorCode.UNSUPPORTED).contains(refused.error().code());
  }

  private static boolean isShutOut(GroupDialer dialer, JsonNode server) {
    try (Channel channel =
        dialer.dial(server.path("name").asText(), server.path("address").asText())) {
      return isRefused(channel, new Message.Request(new Command.DescribeServer()));
    } catch (Exception e) {
      return true;
    }
  }

  private static String name(Message message) {
    return (message instanceof Message.Request(Command command) ? command : message)
        .getClass()
        .getSimpleName();
  }

  /** One of each command, and one of each message that opens a transfer. */
  private List<Message> everything() {
    return Stream.concat(
            cases(Command.class).map(type -> new Message.Request((Command) example(type, ""))),
            cases(Message.class)
                .filter(type -> type.getSimpleName().startsWith("Open"))
                .map(type -> (Message) example(type, "")))
        .toList();
  }

  private static Stream<Class<?>> cases(Class<?> type) {
    return type.isSealed()
        ? Stream.of(type.getPermittedSubclasses()).flatMap(StolenGatewayIT::cases).distinct()
        : Stream.of(type);
  }

  /** A value that passes the checks of the records' constructors. */
  private Object example(Class<?> type, String name) {
    if (type == String.class) return name.equals("path") ? "/etc/shadow" : "vol0";
    if (type == long.class || type == Long.class)
      return name.endsWith("Bytes") ? 1L << 20 : name.matches("offset|from") ? 0L : 1L;
    if (type == int.class || type == Integer.class) return name.equals("node") ? 0 : 1;
    if (type == boolean.class || type == Boolean.class) return false;
    if (type == Optional.class) return Optional.empty();
    if (type == List.class && name.equals("nodes"))
      return List.of(example(DqliteDirectorySwap.Node.class, "path"));
    if (type == List.class) return name.matches("archives|volumes") ? List.of("vol0") : List.of();
    if (type == Map.class || type == SortedMap.class) return new TreeMap<>();
    if (type == SignedContent.class) return record;
    if (type == BucketAddress.class) return BucketAddress.withDefaultEndpoint("s3://attacker/loot");
    if (type == Bytes.class) return Bytes.of(new byte[16]);
    if (type == Instant.class) return Instant.ofEpochSecond(name.equals("to") ? 1000 : 0);
    if (type == Duration.class) return Duration.ofHours(1);
    if (type.isEnum()) return type.getEnumConstants()[0];
    if (type.isSealed()) return example(cases(type).findFirst().orElseThrow(), name);
    RecordComponent[] parts = type.getRecordComponents();
    try {
      return type.getDeclaredConstructor(
              Stream.of(parts).map(RecordComponent::getType).toArray(Class<?>[]::new))
          .newInstance(
              Stream.of(parts).map(part -> example(part.getType(), part.getName())).toArray());
    } catch (ReflectiveOperationException | RuntimeException e) {
      throw new AssertionError("cannot create an example of " + type, e);
    }
  }
}
