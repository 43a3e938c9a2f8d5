<!-- SPDX-License-Identifier: Apache-2.0 -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>quorate</groupId>
  <artifactId>sdk-test</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>software.amazon.awssdk</groupId>
      <artifactId>dynamodb</artifactId>
      <version>2.59.7</version>
      <exclusions>
        <!-- It needs another version of Netty than Lettuce does. -->
        <exclusion>
          <groupId>software.amazon.awssdk</groupId>
          <artifactId>netty-nio-client</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>io.lettuce</groupId>
      <artifactId>lettuce-core</artifactId>
      <version>7.9.0.RELEASE</version>
    </dependency>
  </dependencies>
</project>
