package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.PoolMetrics;
import io.backstay.fake.Await;
import io.backstay.model.ErasureScheme;
import io.backstay.wire.Cbor;
import io.backstay.wire.PoolInfo;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Checks the alert rules and the dashboard in deployment/monitoring against real metrics. */
final class MonitoringFiles {
  static final Path DIRECTORY =
      Path.of(System.getProperty("backstay.root", ".."), "deployment/monitoring");

  /** Exists only while a volume is late. {@code LateVolumeGaugeTest} checks its name and labels. */
  private static final String LATE =
      "backstay_schedule_late_seconds{group=\"\",schedule=\"\",volume=\"\"} 1";

  /** Exists only for an attached volume. {@code AttachIT} checks its name and labels. */
  private static final String ATTACHED = "backstay_device_ready{volume=\"\"} 1\n";

  /** Exists only for a continuous VM. {@code ContinuousVmIT} checks its name and labels. */
  private static final String CONTINUOUS = "backstay_vm_continuous{group=\"\",volume=\"\"} 1\n";

  private static final Pattern METRIC = Pattern.compile("\\b((?:backstay|process|jvm)_\\w+)");
  private static final Pattern MATCHER = Pattern.compile("(\\w+)(?:=~?|!~|!=)\"");

  /** Label names in groupings, templates, legends and dashboard variables. */
  private static final Pattern LABELS =
      Pattern.compile(
          "(?:\\b(?:by|on) \\(|\\$labels\\.|\\{\\{|label_values\\(.*, )(\\w+(?:, \\w+)*)");

  private MonitoringFiles() {}

  /**
   * Waits for every metric that the files use, and then checks its labels. Each server refreshes
   * its gauges on its own timer, so a metric appears some seconds after the event that creates it.
   *
   * @param scrape returns the metrics of all servers of a group, in the text format of Prometheus
   */
  static void assertExposedBy(Supplier<String> scrape) throws IOException {
    Map<String, Set<String>> exposed = new HashMap<>();
    addLabels(ofPool() + ATTACHED + CONTINUOUS + LATE, exposed);

    for (String query : queries()) {
      List<String> labels =
          Stream.concat(
                  find(MATCHER, query),
                  find(LABELS, query).flatMap(names -> Stream.of(names.split(", "))))
              .toList();
      for (String metric : find(METRIC, query).toList()) {
        if (!exposed.containsKey(metric))
          Await.until(
              "the metric " + metric,
              () -> {
                addLabels(scrape.get(), exposed);
                return exposed.containsKey(metric);
              });
        assertThat(labels).as("labels of %s in %s", metric, query).isSubsetOf(exposed.get(metric));
      }
    }
  }

  /** Adds the label names of each scraped metric to {@code exposed}, keyed by the metric's name. */
  private static void addLabels(String scraped, Map<String, Set<String>> exposed) {
    for (String line : scraped.lines().filter(row -> !row.startsWith("#")).toList())
      exposed
          .computeIfAbsent(line.split("[{ ]", 2)[0], _ -> new HashSet<>(Set.of("job", "instance")))
          .addAll(find(MATCHER, line).toList());
  }

  /** Only an archive with a pool of disks has these metrics. */
  private static String ofPool() {
    PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    registry.config().commonTags("group", "g", "server", "a0");
    PoolInfo.Disk disk = new PoolInfo.Disk("/d", PoolInfo.DiskState.HEALTHY, 0, 0, 0, 0, "");
    PoolInfo.RepairProgress repair =
        new PoolInfo.RepairProgress(
            true,
            0,
            0,
            0,
            0,
            0,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            0,
            List.of());
    new PoolMetrics(registry)
        .update(
            new PoolInfo(
                ErasureScheme.DEFAULT, PoolInfo.State.HEALTHY, "", 2, List.of(disk), repair));
    return registry.scrape();
  }

  /** Each alert rule with its annotations, and each query of the dashboard with its legend. */
  private static List<String> queries() throws IOException {
    List<String> queries =
        new ArrayList<>(
            List.of(Files.readString(DIRECTORY.resolve("alerts.yml")).split("- alert:")));
    JsonNode dashboard = Cbor.jsonMapper().readTree(DIRECTORY.resolve("dashboard.json").toFile());
    for (JsonNode target : dashboard.findParents("expr"))
      queries.add(target.get("expr").asText() + " " + target.get("legendFormat").asText());
    queries.addAll(dashboard.findValuesAsText("query"));
    return queries;
  }

  private static Stream<String> find(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(match -> match.group(1));
  }
}
