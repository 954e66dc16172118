package io.backstay.planning;

import io.backstay.diagnosis.Problem;
import java.io.IOException;
import java.util.List;

/** Finds the group's problems as {@code doctor} does, from the servers' responses alone. */
public interface GroupDiagnoser {
  List<Problem> diagnose() throws IOException, InterruptedException;
}
