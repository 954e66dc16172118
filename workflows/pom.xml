<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.backstay</groupId>
    <artifactId>backstay</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>
  <artifactId>backstay-workflows</artifactId>
  <name>Backstay workflows</name>
  <description>Temporal workflows, policies and the worker.</description>

  <properties>
    <!-- These tests mostly wait for Temporal's timers. -->
    <backstay.test.forks>3</backstay.test.forks>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-activities</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-wire-protocol</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-dqlite</artifactId>
    </dependency>
    <dependency>
      <groupId>io.temporal</groupId>
      <artifactId>temporal-sdk</artifactId>
    </dependency>
    <dependency>
      <groupId>io.micrometer</groupId>
      <artifactId>micrometer-core</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <!-- Tests make certificates for their Temporal server. -->
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-server-core</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-activities</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-wire-protocol</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.temporal</groupId>
      <artifactId>temporal-testing</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
