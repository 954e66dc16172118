package io.backstay.host.config;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLGenerator;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import io.backstay.client.schedule.PolicySettings;
import io.backstay.client.schedule.ScheduleSettings;
import io.backstay.client.settings.Settings;
import io.backstay.host.group.ServerSettings;
import io.backstay.host.notify.NotifySettings;
import io.backstay.wire.Cbor;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * A group as a file. Whatever the file omits stays as it is.
 *
 * @param group the group's id. Other groups refuse a file that has one
 * @param passphraseFile contains the passphrase of the recovery kit, which a new bucket needs
 * @param servers settings of single servers
 * @param vms by name or UUID
 * @param notifications the targets of the host on which the file is applied
 */
public record GroupSpec(
    String group,
    String passphraseFile,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, HostSettings> hosts,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, ServerSettings> servers,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, BucketSpec> buckets,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, VolumeSettings> volumes,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, VmSettings> vms,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, PolicySettings> policies,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, ScheduleSettings> schedules,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, NotifySettings> notifications) {
  public GroupSpec {
    passphraseFile = Settings.absolutePath(passphraseFile);
    hosts = sorted(hosts);
    servers = sorted(servers);
    buckets = sorted(buckets);
    volumes = sorted(volumes);
    vms = sorted(vms);
    policies = sorted(policies);
    schedules = sorted(schedules);
    notifications = sorted(notifications);
  }

  /** An empty map for null. */
  static <T> Map<String, T> sorted(Map<String, T> entries) {
    return entries == null ? Map.of() : Collections.unmodifiableMap(new TreeMap<>(entries));
  }

  public String toYaml() {
    try {
      return YAMLMapper.builder()
          .enable(
              YAMLGenerator.Feature.MINIMIZE_QUOTES,
              YAMLGenerator.Feature.ALWAYS_QUOTE_NUMBERS_AS_STRINGS,
              YAMLGenerator.Feature.INDENT_ARRAYS_WITH_INDICATOR)
          .disable(YAMLGenerator.Feature.WRITE_DOC_START_MARKER, YAMLGenerator.Feature.SPLIT_LINES)
          .build()
          .writeValueAsString(toJson());
    } catch (JsonProcessingException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Without the settings that are not specified. */
  public JsonNode toJson() {
    return Cbor.jsonMapper()
        .copy()
        .setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL)
        .valueToTree(this);
  }
}
