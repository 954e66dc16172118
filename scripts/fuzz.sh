#!/usr/bin/env bash
# Fuzzes one reader with Jazzer: scripts/fuzz.sh CLASS [SECONDS], where CLASS is a *FuzzTest.
# An input that makes it fail is saved among the test's resources, so the test fails until it is fixed.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."
name=${1:?usage: scripts/fuzz.sh CLASS [SECONDS]}
source=$(find . -path "*/src/test/java/*/$name.java")
module=${source%%/src/*} class=${source#*/java/} class=${class%.java}
corpus=$module/src/test/resources/fuzz/$name
mkdir -p "target/fuzz/$name"
./mvnw -q -pl "$module" -am test-compile dependency:build-classpath -Dmdep.outputFile=target/test-classpath
for artifact in jazzer jazzer-api; do
  ./mvnw -q -N dependency:copy -Dartifact=com.code-intelligence:$artifact:0.30.0 -DoutputDirectory=target/fuzz
done
"${JAVA_HOME:?set JAVA_HOME to a JDK 25}/bin/java" -Xmx512m --enable-native-access=ALL-UNNAMED \
  -cp "target/fuzz/*:$module/target/test-classes:$module/target/classes:$(<"$module/target/test-classpath")" \
  com.code_intelligence.jazzer.Jazzer --target_class="${class//\//.}" --instrumentation_includes='io.backstay.**' \
  --reproducer_path=target/fuzz -artifact_prefix="$corpus/" -timeout=30 -max_total_time="${2:-600}" \
  "target/fuzz/$name" "$corpus"
