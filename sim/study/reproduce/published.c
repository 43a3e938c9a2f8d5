// SPDX-License-Identifier: Apache-2.0
#include "sim/study/reproduce/published.h"

#define LAMPING_VEACH                                                                              \
    "Lamping, Veach: A Fast, Minimal Memory, Consistent Hash Algorithm, 2014, figure 2"
#define DYNAMO                                                                                     \
    "DeCandia et al.: Dynamo: Amazon's Highly Available Key-value Store, SOSP 2007, figure 8"
#define BAILIS                                                                                     \
    "Bailis et al.: Probabilistically Bounded Staleness for Practical Partial Quorums, VLDB 2012"
// Of numbers of Bailis et al. that their own model does not give.
#define FITS                                                                                       \
    "Computed from the delays as the paper prints them. An independent program, which shares no "  \
    "code "                                                                                        \
    "with this one, gives the same result."
#define KARGER "Karger et al.: Consistent Hashing and Random Trees, STOC 1997"
#define MULTI_PROBE                                                                                \
    "Appleton and O'Reilly: Multi-probe consistent hashing, 2015: 1 + e with 1 + 1/e probes"
#define CASSANDRA "printed by a test of Apache Cassandra's token allocation (CASSANDRA-12777)"
#define GAPS      "variance of the pieces that random points cut a circle into"
#define COUNTED   "exact count: a shard is indivisible"
#define APART     "calculated by an independent program that shares no code with this one"

static const struct published_value lamping_veach[] = {
    {"0.9979060", "vnodes=1", NULL},
    {"0.3151810", "vnodes=10", NULL},
    {"0.0996996", "vnodes=100", NULL},
    {"0.0315723", "vnodes=1000", NULL},
};

static const struct published_value ring_spread[] = {
    {"0.9990005", "vnodes=1", NULL},
    {"0.3160538", "vnodes=10", NULL},
    {"0.0999495", "vnodes=100", NULL},
    {"0.0316069", "vnodes=1000", NULL},
};

static const struct published_value dynamo_1[] = {
    {"0.52", "vnodes=2", NULL},   {"0.69", "vnodes=8", NULL},   {"0.82", "vnodes=32", NULL},
    {"0.91", "vnodes=128", NULL}, {"0.95", "vnodes=512", NULL},
};

static const struct published_value dynamo_1_calculated[] = {
    {"0.528", "vnodes=2", NULL},   {"0.692", "vnodes=8", NULL},   {"0.822", "vnodes=32", NULL},
    {"0.902", "vnodes=128", NULL}, {"0.949", "vnodes=512", NULL},
};

static const struct published_value dynamo_2[] = {
    {"0.53", "vnodes=2", NULL},   {"0.70", "vnodes=8", NULL},   {"0.82", "vnodes=32", NULL},
    {"0.88", "vnodes=128", NULL}, {"0.85", "vnodes=512", NULL},
};

static const struct published_value dynamo_2_calculated[] = {
    {"0.524", "vnodes=2", NULL},   {"0.692", "vnodes=8", NULL},   {"0.818", "vnodes=32", NULL},
    {"0.875", "vnodes=128", NULL}, {"0.849", "vnodes=512", NULL},
};

static const struct published_value dynamo_3[] = {
    {"0.86", "vnodes=2", NULL},    {"0.90", "vnodes=8", NULL},   {"0.94", "vnodes=32", NULL},
    {"0.970", "vnodes=128", NULL}, {"0.98", "vnodes=512", NULL},
};

static const struct published_value dynamo_3_calculated[] = {
    {"0.863", "vnodes=2", NULL},   {"0.900", "vnodes=8", NULL},   {"0.943", "vnodes=32", NULL},
    {"0.970", "vnodes=128", NULL}, {"0.984", "vnodes=512", NULL},
};

static const struct published_value bailis_visible[] = {
    {"1.85", "legs=lnkd-ssd", FITS},
    {"45.5", "legs=lnkd-disk", FITS},
    {"1364", "legs=ymmr", FITS},
};

static const struct published_value bailis_consistent[] = {
    {"0.974", "legs=lnkd-ssd", FITS},
    {"0.439", "legs=lnkd-disk", FITS},
    {"0.893", "legs=ymmr", FITS},
};

static const struct published_value bailis_latency[] = {
    {"0.66", "legs=lnkd-ssd subject=reads", NULL},
    {"0.66", "legs=lnkd-ssd subject=writes", NULL},
    {"0.66", "legs=lnkd-disk subject=reads", NULL},
    {"10.99", "legs=lnkd-disk subject=writes", NULL},
};

static const struct published_value bailis_calculated[] = {
    {"0.974", "legs=lnkd-ssd metric=p-consistent at=0", NULL},
    {"1.97", "legs=lnkd-ssd metric=t-visible at=0.999", NULL},
    {"0.437", "legs=lnkd-disk metric=p-consistent at=0", NULL},
    {"0.926", "legs=lnkd-disk metric=p-consistent at=10", NULL},
    {"52.8", "legs=lnkd-disk metric=t-visible at=0.999", NULL},
    {"0.887", "legs=ymmr metric=p-consistent at=0", NULL},
    {"1463", "legs=ymmr metric=t-visible at=0.999", NULL},
};

static const struct published_value bailis_latency_2[] = {
    {"1.62", "legs=lnkd-ssd subject=reads", NULL},
    {"1.64", "legs=lnkd-ssd subject=writes", NULL},
    {"1.64", "legs=lnkd-disk subject=reads", NULL},
    {"20.96", "legs=lnkd-disk subject=writes", NULL},
};

static const struct published_value bailis_visible_2[] = {
    {"202", "legs=ymmr", FITS},
};

static const struct published_value exponential_fast[] = {
    {"0.943", "", NULL},
};

static const struct published_value exponential_slow[] = {
    {"0.42", "", NULL},
};

static const struct published_value versions[] = {
    {"0.666666667", "at=1", NULL},
    {"0.444444444", "at=2", NULL},
    {"0.296296296", "at=3", NULL},
};

static const struct published_value overlap[] = {
    {"0", "metric=p-stale-versions at=1", NULL},
    {"1", "metric=p-consistent at=0", NULL},
};

static const struct published_value static_peaks[] = {
    {"1.0078125", "copies=1 nodes=3 replicas=1", NULL},
    {"1.0000000", "copies=all nodes=3 replicas=3", NULL},
    {"1.0156250", "copies=1 nodes=5 replicas=1", NULL},
    {"1.0026042", "copies=all nodes=5 replicas=3", NULL},
    {"1.0156250", "copies=1 nodes=10 replicas=1", NULL},
    {"1.0026042", "copies=all nodes=10 replicas=3", NULL},
    {"1.1718750", "copies=1 nodes=100 replicas=1", NULL},
    {"1.0416667", "copies=all nodes=100 replicas=3", NULL},
};

static const struct published_value static_moved[] = {
    {"0.08984375", "event=add", NULL},
    {"0", "event=double", NULL},
};

static const struct published_value moved[] = {
    {"0.9090909", "scheme=modulo", NULL},
    {"0.0909091", "scheme=jump", NULL},
    {"0.0909091", "scheme=rendezvous", NULL},
};

static const struct published_value maglev_moved[] = {
    {"0.10176", "event=add nodes=10", NULL},
    {"0.11052", "event=remove nodes=10", NULL},
    {"0.03681", "event=add nodes=100", NULL},
    {"0.03722", "event=remove nodes=100", NULL},
};

static const struct published_value probes_peak[] = {
    {"1.05", "",
     "with 40,000 keys per node, the largest of 100 counts is 1.2 % higher by chance alone"},
};

static const struct published_value probes_cv[] = {
    {"0.1507", "", NULL},
};

static const struct published_value allocated[] = {
    {"1.25", "metric=peak/average nodes=10", NULL},
    {"1.25", "metric=peak/average nodes=20", NULL},
    {"1.875", "metric=peak/average nodes=30", NULL},
    {"0.9375", "metric=min/average nodes=30", NULL},
};

static const struct published_value ring_moved[] = {
    {"0.0909091", "", NULL},
};

static const struct published_value ring_peaks[] = {
    {"2.296", "copies=1 nodes=5 vnodes=1", NULL},
    {"1.389", "copies=all nodes=5 vnodes=1", NULL},
    {"1.439", "copies=1 nodes=5 vnodes=8", NULL},
    {"1.240", "copies=all nodes=5 vnodes=8", NULL},
    {"1.308", "copies=1 nodes=5 vnodes=16", NULL},
    {"1.172", "copies=all nodes=5 vnodes=16", NULL},
    {"1.148", "copies=1 nodes=5 vnodes=64", NULL},
    {"1.087", "copies=all nodes=5 vnodes=64", NULL},
    {"1.105", "copies=1 nodes=5 vnodes=128", NULL},
    {"1.063", "copies=all nodes=5 vnodes=128", NULL},
    {"1.073", "copies=1 nodes=5 vnodes=256", NULL},
    {"1.044", "copies=all nodes=5 vnodes=256", NULL},
    {"2.932", "copies=1 nodes=10 vnodes=1", NULL},
    {"1.726", "copies=all nodes=10 vnodes=1", NULL},
    {"1.609", "copies=1 nodes=10 vnodes=8", NULL},
    {"1.330", "copies=all nodes=10 vnodes=8", NULL},
    {"1.415", "copies=1 nodes=10 vnodes=16", NULL},
    {"1.234", "copies=all nodes=10 vnodes=16", NULL},
    {"1.202", "copies=1 nodes=10 vnodes=64", NULL},
    {"1.116", "copies=all nodes=10 vnodes=64", NULL},
    {"1.140", "copies=1 nodes=10 vnodes=128", NULL},
    {"1.082", "copies=all nodes=10 vnodes=128", NULL},
    {"1.096", "copies=1 nodes=10 vnodes=256", NULL},
    {"1.058", "copies=all nodes=10 vnodes=256", NULL},
    {"5.205", "copies=1 nodes=100 vnodes=1", NULL},
    {"2.831", "copies=all nodes=100 vnodes=1", NULL},
    {"2.110", "copies=1 nodes=100 vnodes=8", NULL},
    {"1.583", "copies=all nodes=100 vnodes=8", NULL},
    {"1.739", "copies=1 nodes=100 vnodes=16", NULL},
    {"1.399", "copies=all nodes=100 vnodes=16", NULL},
    {"1.342", "copies=1 nodes=100 vnodes=64", NULL},
    {"1.190", "copies=all nodes=100 vnodes=64", NULL},
    {"1.232", "copies=1 nodes=100 vnodes=128", NULL},
    {"1.135", "copies=all nodes=100 vnodes=128", NULL},
    {"1.164", "copies=1 nodes=100 vnodes=256", NULL},
    {"1.093", "copies=all nodes=100 vnodes=256", NULL},
};

static const struct published_value zipf_shards[] = {
    {"1.071", "shards=16 theta=0", NULL},     {"1.192", "shards=64 theta=0", NULL},
    {"1.483", "shards=256 theta=0", NULL},    {"2.188", "shards=1024 theta=0", NULL},
    {"2.460", "shards=16 theta=0.99", NULL},  {"7.167", "shards=64 theta=0.99", NULL},
    {"25.96", "shards=256 theta=0.99", NULL}, {"101.1", "shards=1024 theta=0.99", NULL},
};

static const struct published_value schemes[] = {
    {"1.097", "scheme=static/successive shards=64 theta=0 copies=1", NULL},
    {"1.094", "scheme=static/successive shards=64 theta=0 copies=all", NULL},
    {"1.020", "scheme=static/successive shards=256 theta=0 copies=1", NULL},
    {"1.017", "scheme=static/successive shards=256 theta=0 copies=all", NULL},
    {"2.89", "scheme=ring vnodes=1 theta=0 copies=1", NULL},
    {"1.73", "scheme=ring vnodes=1 theta=0 copies=all", NULL},
    {"1.413", "scheme=ring vnodes=16 theta=0 copies=1", NULL},
    {"1.233", "scheme=ring vnodes=16 theta=0 copies=all", NULL},
    {"1.142", "scheme=ring vnodes=128 theta=0 copies=1", NULL},
    {"1.082", "scheme=ring vnodes=128 theta=0 copies=all", NULL},
    {"1.098", "scheme=ring vnodes=256 theta=0 copies=1", NULL},
    {"1.057", "scheme=ring vnodes=256 theta=0 copies=all", NULL},
    {"1.001", "scheme=jump theta=0 copies=1", NULL},
    {"1.000", "scheme=jump theta=0 copies=all", NULL},
    {"1.001", "scheme=rendezvous theta=0 copies=1", NULL},
    {"1.000", "scheme=rendezvous theta=0 copies=all", NULL},
    {"1.591", "scheme=static/successive shards=64 theta=0.99 copies=1", NULL},
    {"1.222", "scheme=static/successive shards=64 theta=0.99 copies=all", NULL},
    {"1.591", "scheme=static/successive shards=256 theta=0.99 copies=1", NULL},
    {"1.209", "scheme=static/successive shards=256 theta=0.99 copies=all", NULL},
    {"3.07", "scheme=ring vnodes=1 theta=0.99 copies=1", NULL},
    {"1.77", "scheme=ring vnodes=1 theta=0.99 copies=all", NULL},
    {"1.695", "scheme=ring vnodes=16 theta=0.99 copies=1", NULL},
    {"1.327", "scheme=ring vnodes=16 theta=0.99 copies=all", NULL},
    {"1.598", "scheme=ring vnodes=128 theta=0.99 copies=1", NULL},
    {"1.244", "scheme=ring vnodes=128 theta=0.99 copies=all", NULL},
    {"1.588", "scheme=ring vnodes=256 theta=0.99 copies=1", NULL},
    {"1.231", "scheme=ring vnodes=256 theta=0.99 copies=all", NULL},
    {"1.590", "scheme=jump theta=0.99 copies=1", NULL},
    {"1.225", "scheme=jump theta=0.99 copies=all", NULL},
    {"1.590", "scheme=rendezvous theta=0.99 copies=1", NULL},
    {"1.225", "scheme=rendezvous theta=0.99 copies=all", NULL},
};

#define VALUES(list) list, sizeof(list) / sizeof(list)[0]

const struct published_table published_tables[] = {
    {"lamping-veach",
     "Standard error of the shares of 1,000 buckets on a ring, by points per bucket", LAMPING_VEACH,
     PUBLISHED_PRINTED,
     "balance --scheme ring --nodes 1000 --vnodes 1,10,100,1000 --replicas 1 --keys inf", 12, 100,
     "subject=keys copies=1 metric=cv", 0, VALUES(lamping_veach)},
    {"ring-spread", "Standard error of the shares of 1,000 buckets on a ring: sqrt((n-1)/(nV+1))",
     GAPS, PUBLISHED_FORMULA,
     "balance --scheme ring --nodes 1000 --vnodes 1,10,100,1000 --replicas 1 --keys inf", 12, 100,
     "subject=keys copies=1 metric=cv", 0, VALUES(ring_spread)},
    {"dynamo-1", "Load-balance efficiency, 30 nodes, N=3, strategy 1: random tokens", DYNAMO,
     PUBLISHED_FIGURE,
     "balance --scheme ring --nodes 30 --vnodes 2,8,32,128,512 --replicas 3 --keys inf", 200, 2000,
     "subject=keys copies=all metric=efficiency", 0.01, VALUES(dynamo_1)},
    {"dynamo-1-calculated", "Load-balance efficiency, 30 nodes, N=3, strategy 1: random tokens",
     APART, PUBLISHED_CALCULATED,
     "balance --scheme ring --nodes 30 --vnodes 2,8,32,128,512 --replicas 3 --keys inf", 200, 2000,
     "subject=keys copies=all metric=efficiency", 0, VALUES(dynamo_1_calculated)},
    {"dynamo-2",
     "Load-balance efficiency, 30 nodes, N=3, strategy 2: random tokens, equal partitions", DYNAMO,
     PUBLISHED_FIGURE,
     "balance --scheme ring-token-equal --nodes 30 --vnodes 2,8,32,128,512 --partitions 1024 "
     "--replicas 3 --keys inf",
     30, 400, "subject=keys copies=all metric=efficiency", 0.01, VALUES(dynamo_2)},
    {"dynamo-2-calculated",
     "Load-balance efficiency, 30 nodes, N=3, strategy 2: random tokens, equal partitions", APART,
     PUBLISHED_CALCULATED,
     "balance --scheme ring-token-equal --nodes 30 --vnodes 2,8,32,128,512 --partitions 1024 "
     "--replicas 3 --keys inf",
     30, 400, "subject=keys copies=all metric=efficiency", 0, VALUES(dynamo_2_calculated)},
    {"dynamo-3",
     "Load-balance efficiency, 30 nodes, N=3, strategy 3: equal partitions, dealt evenly", DYNAMO,
     PUBLISHED_FIGURE,
     "balance --scheme ring-equal --nodes 30 --vnodes 2,8,32,128,512 --replicas 3 --keys inf", 30,
     400, "subject=keys copies=all metric=efficiency", 0.01, VALUES(dynamo_3)},
    {"dynamo-3-calculated",
     "Load-balance efficiency, 30 nodes, N=3, strategy 3: equal partitions, dealt evenly", APART,
     PUBLISHED_CALCULATED,
     "balance --scheme ring-equal --nodes 30 --vnodes 2,8,32,128,512 --replicas 3 --keys inf", 30,
     400, "subject=keys copies=all metric=efficiency", 0, VALUES(dynamo_3_calculated)},
    {"bailis-visible", "Milliseconds until a read sees a write with probability 99.9 %, N=3, R=W=1",
     BAILIS, PUBLISHED_PRINTED,
     "staleness --replicas 3 --r 1 --w 1 --legs lnkd-ssd,lnkd-disk,ymmr --t 0,10 --p 0.999 "
     "--trials 200k",
     10, 40, "metric=t-visible at=0.999", 0, VALUES(bailis_visible)},
    {"bailis-consistent", "Probability that a read immediately after a write sees it, N=3, R=W=1",
     BAILIS, PUBLISHED_PRINTED,
     "staleness --replicas 3 --r 1 --w 1 --legs lnkd-ssd,lnkd-disk,ymmr --t 0,10 --p 0.999 "
     "--trials 200k",
     10, 40, "metric=p-consistent at=0", 0, VALUES(bailis_consistent)},
    {"bailis-latency", "99.9th percentile of latency in ms, N=3, R=W=1", BAILIS, PUBLISHED_PRINTED,
     "staleness --replicas 3 --r 1 --w 1 --legs lnkd-ssd,lnkd-disk,ymmr --t 0,10 --p 0.999 "
     "--trials 200k",
     10, 40, "metric=p99.9", 0, VALUES(bailis_latency)},
    {"bailis-calculated",
     "Probability that a read sees a write after t ms, and ms until it is 99.9 %, N=3, R=W=1",
     APART, PUBLISHED_CALCULATED,
     "staleness --replicas 3 --r 1 --w 1 --legs lnkd-ssd,lnkd-disk,ymmr --t 0,10 --p 0.999 "
     "--trials 200k",
     10, 40, "", 0, VALUES(bailis_calculated)},
    {"bailis-latency-2", "99.9th percentile of latency in ms, N=3, R=W=2", BAILIS,
     PUBLISHED_PRINTED,
     "staleness --replicas 3 --r 2 --w 2 --legs lnkd-ssd,lnkd-disk --trials 200k", 10, 40,
     "metric=p99.9", 0, VALUES(bailis_latency_2)},
    {"bailis-visible-2",
     "Milliseconds until a read sees a write with probability 99.9 %, N=3, R=2, W=1", BAILIS,
     PUBLISHED_PRINTED, "staleness --replicas 3 --r 2 --w 1 --legs ymmr --p 0.999 --trials 200k",
     10, 40, "metric=t-visible at=0.999", 0, VALUES(bailis_visible_2)},
    {"exponential-fast",
     "Probability that a read immediately after a write sees it: exponential legs, A, R, S of rate "
     "1, W "
     "of rate 4",
     APART, PUBLISHED_CALCULATED,
     "staleness --replicas 3 --r 1 --w 1 --leg W=exp:4 --leg A=exp:1 --leg R=exp:1 --leg S=exp:1 "
     "--t 0 --trials 200k",
     10, 40, "metric=p-consistent at=0", 0, VALUES(exponential_fast)},
    {"exponential-slow",
     "Probability that a read immediately after a write sees it: exponential legs, A, R, S of rate "
     "1, W "
     "of rate 0.1",
     APART, PUBLISHED_CALCULATED,
     "staleness --replicas 3 --r 1 --w 1 --leg W=exp:0.1 --leg A=exp:1 --leg R=exp:1 --leg S=exp:1 "
     "--t 0 --trials 200k",
     10, 40, "metric=p-consistent at=0", 0, VALUES(exponential_slow)},
    {"versions",
     "Probability that a read misses more than k versions, N=3, R=W=1: (C(N-W,R)/C(N,R))^k", BAILIS,
     PUBLISHED_FORMULA, "staleness --replicas 3 --r 1 --w 1 --trials 1000", 1, 1,
     "metric=p-stale-versions", 0, VALUES(versions)},
    {"overlap", "No stale reads with R+W > N", BAILIS, PUBLISHED_FORMULA,
     "staleness --replicas 3 --r 2 --w 2 --trials 1000", 1, 1, "", 0, VALUES(overlap)},
    {"static-peaks",
     "Keys on the fullest node of S=256 shards dealt evenly, over the average: ceil(SN/n) n/(SN)",
     COUNTED, PUBLISHED_FORMULA,
     "balance --scheme static --nodes 3,5,10,100 --replicas 1,3 --shards 256 --keys inf", 1, 1,
     "subject=keys metric=peak/average", 0, VALUES(static_peaks)},
    {"static-moved",
     "Keys that move when an 11th node joins 256 shards, floor(S/11)/S, and when shards double",
     COUNTED, PUBLISHED_FORMULA,
     "movement --scheme static --nodes 10 --replicas 1 --shards 256 --keys inf --event add,double",
     1, 1, "subject=keys copies=all metric=moved", 0, VALUES(static_moved)},
    {"moved", "Keys that move from 10 nodes to 11: modulo n/(n+1), jump and rendezvous 1/(n+1)",
     LAMPING_VEACH, PUBLISHED_FORMULA,
     "movement --scheme modulo,jump,rendezvous --nodes 10 --replicas 1 --keys 200k --theta 0 "
     "--event add",
     10, 40, "subject=keys copies=all metric=moved", 0, VALUES(moved)},
    {"ring-moved", "Keys that move from 10 nodes to 11 on a ring, on average: 1/(n+1)", KARGER,
     PUBLISHED_FORMULA,
     "movement --scheme ring --nodes 10 --vnodes 16 --replicas 1 --keys inf --event add", 400, 4000,
     "subject=keys copies=all metric=moved", 0, VALUES(ring_moved)},
    {"maglev-moved",
     "Entries of Maglev's table that change when a node joins or leaves, 5,003 entries", APART,
     PUBLISHED_CALCULATED,
     "movement --scheme maglev --partitions 5003 --nodes 10,100 --replicas 1 --keys inf --event "
     "add,remove",
     60, 1000, "subject=keys copies=all metric=moved", 0.001, VALUES(maglev_moved)},
    {"probes-peak", "Keys on the fullest of 100 nodes over the average, 21 probes", MULTI_PROBE,
     PUBLISHED_PRINTED, "balance --scheme multi-probe --nodes 100 --replicas 1 --keys 4M --theta 0",
     2, 40, "subject=keys copies=1 metric=peak/average", 0, VALUES(probes_peak)},
    {"probes-cv", "Coefficient of variation of the keys on 100 nodes, 21 probes", APART,
     PUBLISHED_CALCULATED,
     "balance --scheme multi-probe --nodes 100 --replicas 1 --keys 4M --theta 0", 2, 40,
     "subject=keys copies=1 metric=cv", 0.01, VALUES(probes_cv)},
    {"allocated", "Keys on nodes over the average, one token per node, as Cassandra allocates them",
     CASSANDRA, PUBLISHED_PRINTED,
     "balance --scheme ring-allocated --nodes 10,20,30 --vnodes 1 --replicas 1 --keys inf", 1, 1,
     "subject=keys copies=1", 0, VALUES(allocated)},
    {"ring-peaks", "Keys on the fullest node of a ring, over the average", APART,
     PUBLISHED_CALCULATED,
     "balance --scheme ring --nodes 5,10,100 --vnodes 1,8,16,64,128,256 --replicas 3 --keys inf",
     200, 2000, "subject=keys metric=peak/average", 0.005, VALUES(ring_peaks)},
    {"zipf-shards", "Load of the hottest shard over the average, 10,000 keys", APART,
     PUBLISHED_CALCULATED,
     "balance --scheme static --nodes 3 --shards 16,64,256,1024 --keys 10k --theta 0,0.99", 100,
     400, "subject=shard-load metric=peak/average", 0, VALUES(zipf_shards)},
    {"schemes", "Load of the busiest of 10 nodes over the average, 1,000,000 keys, N=3", APART,
     PUBLISHED_CALCULATED,
     "balance --scheme static,ring,jump,rendezvous --table successive --shards 64,256 --vnodes "
     "1,16,128,256 --nodes 10 --replicas 3 --keys 1M --theta 0,0.99",
     12, 100, "subject=load metric=peak/average", 0.02, VALUES(schemes)},
};
const size_t published_count = sizeof published_tables / sizeof published_tables[0];
