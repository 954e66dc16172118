package io.backstay.host.group;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Detects that the directory of a group was copied or moved. Configuration and volumes contain
 * absolute paths, so a copy would use the files of the original.
 */
public final class GroupRelocationCheck {
  private GroupRelocationCheck() {}

  /** Why the group must not be started here; empty if it may be started. */
  public static Optional<ErrorInfo> check(GroupLayout layout) throws IOException {
    if (!layout.exists()) return Optional.empty();
    Path config = layout.serverConfigFile(GroupConfigFile.read(layout).servers().getFirst().name());
    if (!Files.exists(config)) return Optional.empty();
    JsonNode server = Cbor.jsonMapper().readTree(Files.readAllBytes(config));
    GroupLayout original =
        GroupLayout.findByServerDirectory(server.path("directory").asText()).orElseThrow();
    Path made = original.directory();
    Path here = layout.directory();
    if (made.equals(here) || Files.exists(made) && Files.isSameFile(made, here))
      return Optional.empty();
    boolean isCopy = original.exists();
    return Optional.of(
        ErrorInfo.of(
                ErrorCode.WRONG_STATE,
                "%s is %s"
                    .formatted(here, isCopy ? "a copy of " + made : "not in its original location"))
            .attempted("start the group in " + here)
            .found("the group's files refer to paths in " + made)
            .next(
                isCopy
                    ? "backstay --dir %s up; for a new group, choose an empty directory"
                        .formatted(made)
                    : "make the directory available under its old path: ln -s %1$s %2$s && backstay --dir %2$s up"
                        .formatted(here, made)));
  }
}
