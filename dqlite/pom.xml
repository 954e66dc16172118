<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.backstay</groupId>
    <artifactId>backstay</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>
  <artifactId>backstay-dqlite</artifactId>
  <name>Backstay dqlite</name>
  <description>Reads the files of dqlite nodes, and recovers a cluster that has lost its majority.</description>

  <dependencies>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-wire-protocol</artifactId>
    </dependency>
    <dependency>
      <groupId>io.backstay</groupId>
      <artifactId>backstay-wire-protocol</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
