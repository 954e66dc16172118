package io.backstay.catalog;

import io.backstay.model.Bytes;
import java.util.Optional;

/** A host that is set up correctly. Subclasses supply the group and the answers of its servers. */
abstract class FakeNodeContext implements NodeContext {
  @Override
  public boolean hasNotifySettings() {
    return true;
  }

  @Override
  public int operatorCount() {
    return 1;
  }

  @Override
  public Optional<Bytes> temporalCertificate() {
    return Optional.empty();
  }
}
