package io.backstay.nbd;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** Volumes that are served to the owner of this object. */
public final class MemoryEndpoint implements ExportPublisher {
  private final Map<String, Export> exports = new ConcurrentHashMap<>();
  private final Map<String, List<String>> clientDescriptions = new ConcurrentHashMap<>();

  @Override
  public String open(Export export, Optional<ContentId> contentId) {
    exports.put(export.name(), export);
    return "memory:" + contentId.map(id -> id.exportName(export.name())).orElse(export.name());
  }

  @Override
  public void close(String volume) {
    clientDescriptions.remove(volume);
    exports.remove(volume);
  }

  /** Adds a client to the list of connected clients. */
  public void connect(String volume, String client) {
    clientDescriptions.computeIfAbsent(volume, _ -> new CopyOnWriteArrayList<>()).add(client);
  }

  @Override
  public List<String> clientDescriptions(String volume) {
    return clientDescriptions.getOrDefault(volume, List.of());
  }

  public Export export(String volume) {
    return exports.get(volume);
  }
}
