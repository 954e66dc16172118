<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.backstay</groupId>
    <artifactId>backstay</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>
  <artifactId>backstay-role-servers</artifactId>
  <packaging>pom</packaging>
  <name>Backstay role servers</name>
  <description>One module for each server, and for the libraries that they share.</description>

  <modules>
    <module>core</module>
    <module>diff</module>
    <module>nbd</module>
    <module>pool</module>
    <module>bucket</module>
    <module>catalog</module>
    <module>storage</module>
    <module>proxy</module>
    <module>archive</module>
    <module>vm</module>
    <module>simulation</module>
  </modules>

  <properties>
    <!-- These tests move enough data to benefit from the optimising compiler, if it compiles only the hottest methods. -->
    <backstay.test.compilers>-XX:Tier4InvocationThreshold=20000 -XX:Tier4MinInvocationThreshold=5000 -XX:Tier4CompileThreshold=30000 -XX:Tier4BackEdgeThreshold=120000</backstay.test.compilers>
    <!-- Most of these modules are small, and Maven tests two of them at once. -->
    <backstay.test.forks>1</backstay.test.forks>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-wire-protocol</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-native</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-wire-protocol</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
