package io.backstay.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Forbids meaningless names. */
class NamesIT {
  private static final Pattern VAGUE_PACKAGE =
      Pattern.compile(".*\\.(utils?|common|impl|helpers?|misc)(\\..*)?");
  private static final Pattern VAGUE_TYPE = Pattern.compile(".*(Manager|Helper|Utils?|Base|Data)");

  /**
   * Host-specific paths; tests must get theirs from JUnit. The pattern is split so that this file
   * does not match it.
   */
  private static final Pattern LOCAL_PATH =
      Pattern.compile("\"/(" + "tmp|home|root|Users|var/tmp" + ")(/|\")");

  @Test
  void noPackageHasAMeaninglessName() {
    assertThat(Codebase.classes().stream().map(JavaClass::getPackageName).distinct())
        .noneMatch(name -> VAGUE_PACKAGE.matcher(name).matches());
  }

  @Test
  void noTypeHasAMeaninglessName() {
    assertThat(
            Codebase.classes().stream()
                .filter(type -> VAGUE_TYPE.matcher(type.getSimpleName()).matches())
                .map(JavaClass::getName))
        .isEmpty();
  }

  @Test
  void noTestUsesAHostSpecificPath() {
    List<String> offenders =
        Codebase.sources("test").entrySet().stream()
            .filter(source -> LOCAL_PATH.matcher(source.getValue()).find())
            .map(Map.Entry::getKey)
            .toList();
    assertThat(offenders).isEmpty();
  }
}
