<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.backstay</groupId>
    <artifactId>backstay</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>
  <artifactId>backstay-host</artifactId>
  <name>Backstay host</name>
  <description>The group on this host: its directory, processes, recovery kit, attached devices and notifications.</description>

  <properties>
    <!-- Two test JVMs could choose the same ports for their groups. -->
    <backstay.test.forks>1</backstay.test.forks>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-client</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-server-core</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-nbd</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-pool</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-bucket</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-catalog</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-storage</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-vm</artifactId>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.dataformat</groupId>
      <artifactId>jackson-dataformat-yaml</artifactId>
    </dependency>
    <dependency>
      <groupId>org.eclipse.angus</groupId>
      <artifactId>angus-mail</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-wire-protocol</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-server-core</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-client</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <!-- Needed only at compile time; not shipped. -->
      <groupId>io.soabase.record-builder</groupId>
      <artifactId>record-builder-core</artifactId>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <annotationProcessorPaths combine.children="append">
            <path>
              <groupId>io.soabase.record-builder</groupId>
              <artifactId>record-builder-processor</artifactId>
              <version>${recordbuilder.version}</version>
            </path>
          </annotationProcessorPaths>
        </configuration>
      </plugin>
      <plugin>
        <!-- The Version class reads the release number from the manifest. -->
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive>
            <manifest>
              <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
            </manifest>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
