<?xml version="1.0" encoding="UTF-8"?>
<!-- The login libraries of AWS and Strimzi: Java's client logs in with them, and the broker verifies IAM signatures with the SDK. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>strait.tests</groupId>
  <artifactId>logins</artifactId>
  <version>0</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>software.amazon.msk</groupId>
      <artifactId>aws-msk-iam-auth</artifactId>
      <version>2.4.0</version>
    </dependency>
    <dependency>
      <groupId>io.strimzi</groupId>
      <artifactId>kafka-oauth-client</artifactId>
      <version>0.18.1</version>
    </dependency>
  </dependencies>
</project>
