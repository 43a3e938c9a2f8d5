// SPDX-License-Identifier: Apache-2.0

import java.security.Principal;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** A Spring Boot application with a login form, whose sessions and cache are in a Redis cluster. */
@EnableAutoConfiguration
@EnableCaching
@RestController
public class Application {
    @GetMapping("/")
    public String greet(Principal user) {
        return "hello " + user.getName();
    }

    @CachePut("item")
    public String put(String name) {
        return "v";
    }

    @Cacheable("item")
    public String get(String name) {
        return "v";
    }

    @CacheEvict(cacheNames = "item", allEntries = true)
    public String evict() {
        return "evicted";
    }

    static Map<String, Function<String, Object>> start(List<String> nodes) {
        var context = SpringApplication.run(Application.class,
            "--server.address=127.0.0.1", "--server.port=0", "--spring.security.user.password=secret",
            "--spring.data.redis.cluster.nodes=" + String.join(",", nodes));
        var app = context.getBean(Application.class);
        return Map.of("set", key -> app.put(key.split("::")[1]), "get", key -> app.get(key.split("::")[1]),
            "flush", key -> app.evict(),
            "list", key -> context.getBean(StringRedisTemplate.class).keys(key).size(),
            "property", context.getEnvironment()::getProperty);
    }
}
