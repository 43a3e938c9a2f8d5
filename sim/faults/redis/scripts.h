// SPDX-License-Identifier: Apache-2.0
// The Lua scripts of the workload, as templates of table.c. Most take several steps to do what one
// verb of the model does, so their replies fit the model only if they run atomically. They have
// tabs for blanks, because a blank ends an argument.
#ifndef SIM_FAULTS_REDIS_SCRIPTS_H
#define SIM_FAULTS_REDIS_SCRIPTS_H

#define SCRIPT(name, body) "--[[" name "]]local\tk,call=KEYS[1],redis.call\t" body " 1 $k"

#define SCRIPT_GET "eval_ro " SCRIPT("get", "return\tcall('get',k)")

// A lock
#define SCRIPT_TAKE                                                                                \
    "eval " SCRIPT("take", "if\tcall('exists',k)==1\tthen\treturn\t0\tend\t"                       \
                           "call('set',k,ARGV[1],'px',ARGV[2])return\t1") " $v $u"
#define SCRIPT_EXTEND "eval " SCRIPT("extend", "return\tcall('pexpire',k,ARGV[1])") " $u"
#define SCRIPT_RELEASE                                                                             \
    "eval " SCRIPT("release", "local\tv=call('get',k)if\tv\tthen\tcall('del',k)end\treturn\tv")

// Counters
#define SCRIPT_COUNT                                                                               \
    "eval " SCRIPT("count", "call('incrby',k,ARGV[1]+1)return\tcall('decr',k)") " $n"
#define SCRIPT_LIMIT                                                                               \
    "eval " SCRIPT("limit", "local\tn=call('incrby',k,ARGV[1])call('pexpire',k,ARGV[2])"           \
                            "return\tn") " $n $u"
#define SCRIPT_GET_AND_SET                                                                         \
    "eval " SCRIPT("sum", "local\tn=(call('get',k)or\t0)+ARGV[1]call('set',k,n,'keepttl')"         \
                          "return\tn") " $n"

// Hashes and sets
#define SCRIPT_HSET                                                                                \
    "eval " SCRIPT("hset", "local\tn=call('hlen',k)call('hset',k,unpack(ARGV))"                    \
                           "return\tcall('hlen',k)-n") " $P"
#define SCRIPT_HINCRBY                                                                             \
    "eval " SCRIPT("hincrby", "call('hincrby',k,unpack(ARGV))"                                     \
                              "return\tcall('hget',k,ARGV[1])") " $f $n"
#define SCRIPT_SADD "eval " SCRIPT("sadd", "return\tcall('sadd',k,unpack(ARGV))") " $F"
#define SCRIPT_SREM                                                                                \
    "eval " SCRIPT("srem", "local\tn=0\tfor\t_,m\tin\tipairs(ARGV)do\t"                            \
                           "n=n+call('srem',k,m)end\treturn\tn") " $F"

#endif
