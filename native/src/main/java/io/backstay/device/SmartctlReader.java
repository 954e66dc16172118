package io.backstay.device;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;

/** Reads a disk's SMART data with smartctl, if that is installed. */
final class SmartctlReader {
  private static final String PROGRAM = "smartctl";
  private static final String PASSED = "/smart_status/passed";
  private static final int TIMEOUT_SECONDS = 10;

  /** The ATA attributes that count reallocated, uncorrectable and pending sectors. */
  private static final Set<Integer> BAD_SECTORS = Set.of(5, 187, 197, 198);

  private final ProgramRunner programRunner;

  SmartctlReader(ProgramRunner programRunner) {
    this.programRunner = programRunner;
  }

  /**
   * Empty if the disk reports no problem. Does not wake a sleeping disk.
   *
   * @throws IOException if the disk's health is unknown
   */
  Optional<String> warning(String device) throws IOException {
    if (!programRunner.isInstalled(PROGRAM)) throw new IOException(PROGRAM + " is not installed");
    Process process =
        programRunner.start(
            "timeout",
            "--signal=KILL",
            String.valueOf(TIMEOUT_SECONDS),
            programRunner.resolveExecutable(PROGRAM),
            "--json",
            "--nocheck=standby",
            "--health",
            "--attributes",
            device);
    // The exit code is a set of flags that only repeat the answer.
    try {
      JsonNode output = new ObjectMapper().readTree(process.getInputStream());
      Optional<String> problem = problem(output);
      if (problem.isEmpty() && !output.at(PASSED).isBoolean())
        throw new IOException(
            output.at("/smartctl/messages/0/string").asText(device + " reports no health"));
      return problem.map(found -> "SMART of %s: %s".formatted(device, found));
    } catch (JsonProcessingException e) {
      throw new IOException(PROGRAM + " printed no JSON; version 7.0 or later is needed", e);
    } finally {
      process.destroy();
    }
  }

  private static Optional<String> problem(JsonNode output) {
    if (!output.at(PASSED).asBoolean(true)) return Optional.of("the disk expects to fail");
    for (JsonNode attribute : output.at("/ata_smart_attributes/table"))
      if (BAD_SECTORS.contains(attribute.path("id").asInt())
          && attribute.at("/raw/value").asLong() > 0)
        return Optional.of(
            "%s is %s"
                .formatted(attribute.path("name").asText(), attribute.at("/raw/string").asText()));
    long errors =
        output.at("/nvme_smart_health_information_log/media_errors").asLong()
            + output.at("/scsi_grown_defect_list").asLong();
    return errors > 0 ? Optional.of(errors + " media errors") : Optional.empty();
  }
}
