<!-- SPDX-License-Identifier: Apache-2.0 -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>quorate</groupId>
  <artifactId>cassandra-peer</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.cassandra</groupId>
      <artifactId>cassandra-all</artifactId>
      <version>5.0.9</version>
    </dependency>
  </dependencies>
</project>
