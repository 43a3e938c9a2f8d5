// SPDX-License-Identifier: Apache-2.0
// A logarithm is found in two steps: a table gives that of a number c nearby, a series that of the
// quotient, which is 1 + r with |r| < 1/250.
//
//     x = 2^k m,   m near 1:   log x = k log 2  +  log c  +  log(1 + r),   r = m/c - 1
//
// It is kept as the sum of two doubles, good to about 2^-61 of itself, because a power multiplies
// it: an error of e in y log x is one of e in x^y, relatively, and y log x may be as large as 745.
//
// An exponential goes the other way: x = (128 k + i) log(2)/128 + r; exp x = 2^k 2^(i/128) exp r.
//
// Products that must be exact are made of factors cut to few bits; the comments count them. Nothing
// rests on fused multiply-add, on a rounding mode, or on more bits than a double has.
#include "sim/common/number/number.h"

#include <string.h>

// ---------------------------------------------------------------- number table

// The tables behind number_log, number_pow and number_exp.
//
// Computed with 300 bits and rounded to nearest; tests/unit/sim/common/number/sim_number_test.c
// holds the functions that rest on them against libm.

enum { NUMBER_STEPS = 128 };

// The numbers from 0x1.6bp-1 to 0x1.6bp+0 lie in 128 steps, as wide as the 7th bit behind the
// point; 1 is the middle of one. For each step:
struct log_step {
    double inverse; // 1 / its middle, to 12 bits
    double high;    // -log(inverse), a multiple of 2^-42
    double low;     // and the rest
};

static const struct log_step number_log_steps[NUMBER_STEPS] = {
    {0x1.682p+0, -0x1.5d76dd9a78p-2, 0x1.cbf6c326244f5p-44},
    {0x1.662p+0, -0x1.57c2f53b05p-2, -0x1.0494c017c2a52p-45},
    {0x1.642p+0, -0x1.5206dfd186p-2, -0x1.c58cfd28f3cd8p-44},
    {0x1.624p+0, -0x1.4c9f09e153p-2, 0x1.e1dde70e02dep-45},
    {0x1.606p+0, -0x1.472fdbe4fdp-2, -0x1.f9364c53f821fp-45},
    {0x1.5e8p+0, -0x1.41b941cce1p-2, 0x1.0469013e43fc9p-44},
    {0x1.5cap+0, -0x1.3c3b2736b4p-2, 0x1.3e5d1e9d3ddf9p-47},
    {0x1.5acp+0, -0x1.36b5776bc1p-2, -0x1.169785a9c223fp-46},
    {0x1.58ep+0, -0x1.31281d5f11p-2, 0x1.6e10e6a8b7abcp-48},
    {0x1.572p+0, -0x1.2bf287cc41p-2, -0x1.b0f4f549d8ecfp-45},
    {0x1.556p+0, -0x1.26b620935p-2, -0x1.8f08bb3f17379p-44},
    {0x1.53ap+0, -0x1.2172d5c2acp-2, 0x1.115594223fc7p-44},
    {0x1.51ep+0, -0x1.1c2895218fp-2, -0x1.5ff09640395a7p-45},
    {0x1.502p+0, -0x1.16d74c2e8bp-2, 0x1.cd0784d2e5077p-45},
    {0x1.4e6p+0, -0x1.117ee81dfep-2, -0x1.30f778a2e8cbdp-44},
    {0x1.4cap+0, -0x1.0c1f55d88bp-2, 0x1.d7d9ef6c0426bp-44},
    {0x1.4bp+0, -0x1.071b85fcd6p-2, 0x1.bcb8ba3e01a11p-44},
    {0x1.496p+0, -0x1.021164a929p-2, -0x1.ba287f3b5dd98p-47},
    {0x1.47ap+0, -0x1.f939c4e72ep-3, 0x1.4c5fc35fe2798p-44},
    {0x1.46p+0, -0x1.ef0adcbdc6p-3, 0x1.b26b79c86af24p-45},
    {0x1.446p+0, -0x1.e4ceeda61ep-3, 0x1.2ccbe398170f7p-46},
    {0x1.42ep+0, -0x1.db50da24bep-3, 0x1.9bcb7d201aba8p-44},
    {0x1.414p+0, -0x1.d0fb7f2256p-3, 0x1.af52b20633b29p-47},
    {0x1.3fcp+0, -0x1.c765b9e4d6p-3, -0x1.1ab6b36976f6cp-44},
    {0x1.3e2p+0, -0x1.bcf6736f7ep-3, 0x1.271e894f591e4p-44},
    {0x1.3cap+0, -0x1.b34885022ep-3, -0x1.03ba859924374p-44},
    {0x1.3b2p+0, -0x1.a98ed238b8p-3, -0x1.126ffb47b9acp-48},
    {0x1.39ap+0, -0x1.9fc93e540ap-3, 0x1.e78b994e84c43p-46},
    {0x1.382p+0, -0x1.95f7ac2b3cp-3, 0x1.615d77a1ffe43p-44},
    {0x1.36ap+0, -0x1.8c19fe2982p-3, -0x1.5e01e0d7c912bp-49},
    {0x1.352p+0, -0x1.8230164c1ap-3, -0x1.98dd68a5d0b48p-46},
    {0x1.33ap+0, -0x1.7839d62024p-3, 0x1.55cc584009f24p-44},
    {0x1.324p+0, -0x1.6f0d28ae56p-3, -0x1.69737c93373dap-44},
    {0x1.30ep+0, -0x1.65d5e99cc4p-3, 0x1.dc4348e559bc8p-46},
    {0x1.2f6p+0, -0x1.5bbc05f14p-3, -0x1.21892c55da347p-45},
    {0x1.2ep+0, -0x1.526e5e3a1cp-3, 0x1.790ba37fc5238p-44},
    {0x1.2cap+0, -0x1.4915d832fcp-3, 0x1.53cee006bcf62p-44},
    {0x1.2b4p+0, -0x1.3fb25a5952p-3, -0x1.195be6b358ff7p-44},
    {0x1.29ep+0, -0x1.3643cad058p-3, -0x1.1e18f2132dfd5p-44},
    {0x1.288p+0, -0x1.2cca0f5f6p-3, 0x1.b5ef191aff12p-44},
    {0x1.274p+0, -0x1.2423113ba6p-3, 0x1.e3a0078ee9d9cp-44},
    {0x1.25ep+0, -0x1.1a93b7d43p-3, 0x1.3debbf4ec55f3p-44},
    {0x1.24ap+0, -0x1.11d8e5e29p-3, -0x1.1c6fa52eaa55bp-45},
    {0x1.234p+0, -0x1.08338affa2p-3, -0x1.0533cac823e27p-44},
    {0x1.22p+0, -0x1.fec9131dcp-4, 0x1.54555d1ae6607p-44},
    {0x1.20cp+0, -0x1.ed1794e838p-4, 0x1.fd143749d0484p-46},
    {0x1.1f8p+0, -0x1.db5270187cp-4, -0x1.9277856ae181fp-44},
    {0x1.1e2p+0, -0x1.c7af7a8474p-4, 0x1.289ae375f8578p-44},
    {0x1.1dp+0, -0x1.b78c82bb1p-4, 0x1.25ef7bc3987e7p-44},
    {0x1.1bcp+0, -0x1.a58b60c2b4p-4, 0x1.cdc735c5c9f2ap-44},
    {0x1.1a8p+0, -0x1.9375e55594p-4, -0x1.eddc37380c364p-44},
    {0x1.194p+0, -0x1.814be23f8cp-4, -0x1.b2381da82fdfdp-51},
    {0x1.182p+0, -0x1.70e12b325cp-4, -0x1.0530d95714cd1p-45},
    {0x1.16ep+0, -0x1.5e8fa4d858p-4, -0x1.1c6fce08d711p-44},
    {0x1.15cp+0, -0x1.4e01108a34p-4, -0x1.ae5cfdf2c5ae5p-44},
    {0x1.148p+0, -0x1.3b87598b1cp-4, 0x1.2241594aca313p-45},
    {0x1.136p+0, -0x1.2ad449eff4p-4, 0x1.cea3ae5f05b87p-44},
    {0x1.124p+0, -0x1.1a0fba1bf8p-4, -0x1.4a3fcc319d6dcp-45},
    {0x1.112p+0, -0x1.0939853a1cp-4, -0x1.91761e583dc8fp-45},
    {0x1.0fep+0, -0x1.ecdf0f87b8p-5, 0x1.e97bceb5803f8p-45},
    {0x1.0ecp+0, -0x1.cae72fb96p-5, 0x1.efabf2025b1bep-44},
    {0x1.0dcp+0, -0x1.ac9722171p-5, -0x1.f8d3ef013222cp-45},
    {0x1.0cap+0, -0x1.8a5a9cc618p-5, 0x1.9ae2900180e9ap-44},
    {0x1.0b8p+0, -0x1.67f94f0948p-5, -0x1.ecc1f3e7e4ed7p-44},
    {0x1.0a6p+0, -0x1.4572e981c8p-5, -0x1.6c7eaf9b37d75p-44},
    {0x1.096p+0, -0x1.26a32a86dp-5, -0x1.7b8f856a4077p-44},
    {0x1.084p+0, -0x1.03d5d85e7p-5, -0x1.f778960ed29cfp-44},
    {0x1.074p+0, -0x1.c98d18d01p-6, 0x1.bf6150589df0fp-45},
    {0x1.062p+0, -0x1.83624fba8p-6, -0x1.deb9c96b40046p-45},
    {0x1.052p+0, -0x1.44c28d451p-6, -0x1.98b0a50467942p-44},
    {0x1.042p+0, -0x1.05e547827p-6, 0x1.0dbde21f5e1f8p-44},
    {0x1.03p+0, -0x1.7dc475f82p-7, 0x1.eb1245b5da1f5p-44},
    {0x1.02p+0, -0x1.fe02a6b1p-8, -0x1.9e23f0dda40e4p-46},
    {0x1.01p+0, -0x1.ff00aa2bp-9, -0x1.0bc04a086b56ap-45},
    {0x1p+0, 0x0p+0, 0x0p+0},
    {0x1.fcp-1, 0x1.010157588p-7, 0x1.bce251998b506p-44},
    {0x1.f82p-1, 0x1.fbea8b13cp-7, 0x1.ec927b17e4e13p-50},
    {0x1.f44p-1, 0x1.7c61b1cf6p-6, -0x1.08fc8f849a447p-45},
    {0x1.f08p-1, 0x1.f7a9b1678p-6, 0x1.42ad9271be7d7p-45},
    {0x1.eccp-1, 0x1.39f07ba0e8p-5, 0x1.eb129d642e577p-44},
    {0x1.e92p-1, 0x1.766d923c2p-5, 0x1.ff0a82f1c24c1p-46},
    {0x1.e58p-1, 0x1.b35dd9b588p-5, 0x1.d5674d6cf558ep-44},
    {0x1.e1ep-1, 0x1.f0c30c1118p-5, -0x1.caef3588b7d8p-45},
    {0x1.de6p-1, 0x1.163d6ef958p-4, -0x1.7f3b038d8e6ebp-46},
    {0x1.daep-1, 0x1.345179b63cp-4, 0x1.d4203d36150dp-44},
    {0x1.d78p-1, 0x1.518874226p-4, 0x1.30a1d96258b3ep-44},
    {0x1.d42p-1, 0x1.6ef528c058p-4, -0x1.5d462d767cadep-44},
    {0x1.d0cp-1, 0x1.8c985e9bap-4, -0x1.37c377e430036p-44},
    {0x1.cd8p-1, 0x1.a956d3ecacp-4, 0x1.e63794c02c4afp-44},
    {0x1.ca4p-1, 0x1.c6494a2e4p-4, 0x1.8a5e8ab20c4e6p-44},
    {0x1.c72p-1, 0x1.e2507702bp-4, -0x1.f897980522249p-45},
    {0x1.c4p-1, 0x1.fe89139dbcp-4, 0x1.56594d82f7a82p-44},
    {0x1.c0ep-1, 0x1.0d79e7cd48p-3, 0x1.cb422847849e4p-44},
    {0x1.bdep-1, 0x1.1b35ae3b82p-3, -0x1.20a2e76016a9dp-46},
    {0x1.bacp-1, 0x1.299d30c606p-3, 0x1.d4d0079dc08d9p-44},
    {0x1.b7ep-1, 0x1.36f4c27578p-3, -0x1.4d9e2683a54edp-44},
    {0x1.b4ep-1, 0x1.44f8b726f8p-3, 0x1.df6a4432b9bb4p-44},
    {0x1.b2p-1, 0x1.527e5e4a1cp-3, -0x1.4e60b8d4b411dp-44},
    {0x1.af2p-1, 0x1.601b076e7ap-3, 0x1.152d7d4dfc8e5p-44},
    {0x1.ac6p-1, 0x1.6d35fee52cp-3, -0x1.f127eb4f64e1fp-45},
    {0x1.a98p-1, 0x1.7b00916516p-3, -0x1.ae75fcb067e57p-44},
    {0x1.a6ep-1, 0x1.87ad07c494p-3, -0x1.70f53c386330ap-44},
    {0x1.a42p-1, 0x1.9509aa0044p-3, 0x1.f1e675b4d35c6p-44},
    {0x1.a16p-1, 0x1.a27cc3064p-3, 0x1.d954963274bb8p-44},
    {0x1.9ecp-1, 0x1.af6895610ep-3, -0x1.148288bf7a937p-45},
    {0x1.9c2p-1, 0x1.bc69684aeep-3, 0x1.8f6d5d141f9bdp-45},
    {0x1.99ap-1, 0x1.c8df7cb9a8p-3, 0x1.eee42f58e1e6ep-44},
    {0x1.97p-1, 0x1.d60a17f904p-3, -0x1.5d6e06fc20d39p-44},
    {0x1.948p-1, 0x1.e2a877a6b2p-3, 0x1.823817787081ap-44},
    {0x1.92p-1, 0x1.ef5ade4ddp-3, -0x1.a211565bb8e11p-51},
    {0x1.8fap-1, 0x1.fb7d86eee4p-3, -0x1.1c061cdb8097bp-45},
    {0x1.8d4p-1, 0x1.03d95a1d67p-2, 0x1.a17880f236109p-44},
    {0x1.8acp-1, 0x1.0a504e97bbp-2, 0x1.03094e6690c44p-44},
    {0x1.886p-1, 0x1.107e404ab1p-2, -0x1.fb921823aafdap-48},
    {0x1.862p-1, 0x1.1661caecbap-2, -0x1.171fff9fc4abbp-44},
    {0x1.83cp-1, 0x1.1ca28c64bbp-2, -0x1.ac4f842f5566bp-46},
    {0x1.818p-1, 0x1.22981fbef8p-2, -0x1.a1421609580dap-44},
    {0x1.7f4p-1, 0x1.2896a13e08p-2, 0x1.a8ed027e16952p-44},
    {0x1.7dp-1, 0x1.2e9e2bce12p-2, 0x1.4300c128d1dc2p-45},
    {0x1.7aep-1, 0x1.34585a594cp-2, -0x1.d4d9bf230f411p-44},
    {0x1.78ap-1, 0x1.3a71c56bb5p-2, -0x1.ce772094aef7p-44},
    {0x1.768p-1, 0x1.403d086ceap-2, 0x1.e6ef574487308p-44},
    {0x1.746p-1, 0x1.4610bc29c6p-2, -0x1.e82c9f310c8e6p-46},
    {0x1.724p-1, 0x1.4becf95d98p-2, -0x1.bb33b20023a7p-44},
    {0x1.702p-1, 0x1.51d1d93104p-2, 0x1.5b0faa20d9c8ep-44},
    {0x1.6e2p-1, 0x1.5765f1749ep-2, -0x1.6532d93e0d82bp-44},
    {0x1.6c2p-1, 0x1.5d01dc49ffp-2, 0x1.740ab8cfa5ed3p-45},
    {0x1.6a2p-1, 0x1.62a5afc061p-2, 0x1.0f54a2beeff32p-45},
};

// 2^(i / 128)
static const double number_exp_steps[NUMBER_STEPS] = {
    0x1p+0,
    0x1.0163da9fb3335p+0,
    0x1.02c9a3e778061p+0,
    0x1.04315e86e7f85p+0,
    0x1.059b0d3158574p+0,
    0x1.0706b29ddf6dep+0,
    0x1.0874518759bc8p+0,
    0x1.09e3ecac6f383p+0,
    0x1.0b5586cf9890fp+0,
    0x1.0cc922b7247f7p+0,
    0x1.0e3ec32d3d1a2p+0,
    0x1.0fb66affed31bp+0,
    0x1.11301d0125b51p+0,
    0x1.12abdc06c31ccp+0,
    0x1.1429aaea92dep+0,
    0x1.15a98c8a58e51p+0,
    0x1.172b83c7d517bp+0,
    0x1.18af9388c8deap+0,
    0x1.1a35beb6fcb75p+0,
    0x1.1bbe084045cd4p+0,
    0x1.1d4873168b9aap+0,
    0x1.1ed5022fcd91dp+0,
    0x1.2063b88628cd6p+0,
    0x1.21f49917ddc96p+0,
    0x1.2387a6e756238p+0,
    0x1.251ce4fb2a63fp+0,
    0x1.26b4565e27cddp+0,
    0x1.284dfe1f56381p+0,
    0x1.29e9df51fdee1p+0,
    0x1.2b87fd0dad99p+0,
    0x1.2d285a6e4030bp+0,
    0x1.2ecafa93e2f56p+0,
    0x1.306fe0a31b715p+0,
    0x1.32170fc4cd831p+0,
    0x1.33c08b26416ffp+0,
    0x1.356c55f929ff1p+0,
    0x1.371a7373aa9cbp+0,
    0x1.38cae6d05d866p+0,
    0x1.3a7db34e59ff7p+0,
    0x1.3c32dc313a8e5p+0,
    0x1.3dea64c123422p+0,
    0x1.3fa4504ac801cp+0,
    0x1.4160a21f72e2ap+0,
    0x1.431f5d950a897p+0,
    0x1.44e086061892dp+0,
    0x1.46a41ed1d0057p+0,
    0x1.486a2b5c13cdp+0,
    0x1.4a32af0d7d3dep+0,
    0x1.4bfdad5362a27p+0,
    0x1.4dcb299fddd0dp+0,
    0x1.4f9b2769d2ca7p+0,
    0x1.516daa2cf6642p+0,
    0x1.5342b569d4f82p+0,
    0x1.551a4ca5d920fp+0,
    0x1.56f4736b527dap+0,
    0x1.58d12d497c7fdp+0,
    0x1.5ab07dd485429p+0,
    0x1.5c9268a5946b7p+0,
    0x1.5e76f15ad2148p+0,
    0x1.605e1b976dc09p+0,
    0x1.6247eb03a5585p+0,
    0x1.6434634ccc32p+0,
    0x1.6623882552225p+0,
    0x1.68155d44ca973p+0,
    0x1.6a09e667f3bcdp+0,
    0x1.6c012750bdabfp+0,
    0x1.6dfb23c651a2fp+0,
    0x1.6ff7df9519484p+0,
    0x1.71f75e8ec5f74p+0,
    0x1.73f9a48a58174p+0,
    0x1.75feb564267c9p+0,
    0x1.780694fde5d3fp+0,
    0x1.7a11473eb0187p+0,
    0x1.7c1ed0130c132p+0,
    0x1.7e2f336cf4e62p+0,
    0x1.80427543e1a12p+0,
    0x1.82589994cce13p+0,
    0x1.8471a4623c7adp+0,
    0x1.868d99b4492edp+0,
    0x1.88ac7d98a6699p+0,
    0x1.8ace5422aa0dbp+0,
    0x1.8cf3216b5448cp+0,
    0x1.8f1ae99157736p+0,
    0x1.9145b0b91ffc6p+0,
    0x1.93737b0cdc5e5p+0,
    0x1.95a44cbc8520fp+0,
    0x1.97d829fde4e5p+0,
    0x1.9a0f170ca07bap+0,
    0x1.9c49182a3f09p+0,
    0x1.9e86319e32323p+0,
    0x1.a0c667b5de565p+0,
    0x1.a309bec4a2d33p+0,
    0x1.a5503b23e255dp+0,
    0x1.a799e1330b358p+0,
    0x1.a9e6b5579fdbfp+0,
    0x1.ac36bbfd3f37ap+0,
    0x1.ae89f995ad3adp+0,
    0x1.b0e07298db666p+0,
    0x1.b33a2b84f15fbp+0,
    0x1.b59728de5593ap+0,
    0x1.b7f76f2fb5e47p+0,
    0x1.ba5b030a1064ap+0,
    0x1.bcc1e904bc1d2p+0,
    0x1.bf2c25bd71e09p+0,
    0x1.c199bdd85529cp+0,
    0x1.c40ab5fffd07ap+0,
    0x1.c67f12e57d14bp+0,
    0x1.c8f6d9406e7b5p+0,
    0x1.cb720dcef9069p+0,
    0x1.cdf0b555dc3fap+0,
    0x1.d072d4a07897cp+0,
    0x1.d2f87080d89f2p+0,
    0x1.d5818dcfba487p+0,
    0x1.d80e316c98398p+0,
    0x1.da9e603db3285p+0,
    0x1.dd321f301b46p+0,
    0x1.dfc97337b9b5fp+0,
    0x1.e264614f5a129p+0,
    0x1.e502ee78b3ff6p+0,
    0x1.e7a51fbc74c83p+0,
    0x1.ea4afa2a490dap+0,
    0x1.ecf482d8e67f1p+0,
    0x1.efa1bee615a27p+0,
    0x1.f252b376bba97p+0,
    0x1.f50765b6e454p+0,
    0x1.f7bfdad9cbe14p+0,
    0x1.fa7c1819e90d8p+0,
    0x1.fd3c22b8f71f1p+0,
};

// ---------------------------------------------------------------- number

#define NOT_A_NUMBER __builtin_nan("")

static const uint64_t step_first = 0x3fe6b00000000000; // 0x1.6bp-1, where the table begins
static const double log2_high = 0x1.62e42fefa38p-1;    // 42 bits
static const double log2_low = 0x1.ef35793c7673p-45;
static const double step_high = 0x1.62e42fef8p-8; // log(2)/128: 35 bits
static const double step_low = 0x1.1cf79abc9e3b4p-43;
static const double steps_per_one = 0x1.71547652b82fep+7; // 128/log(2)

// A number as the sum of two doubles.
struct pair {
    double high;
    double low;
};

static uint64_t bits_of(double x)
{
    uint64_t bits;

    memcpy(&bits, &x, sizeof bits);
    return bits;
}

static double double_of(uint64_t bits)
{
    double x;

    memcpy(&x, &bits, sizeof x);
    return x;
}

// 2^k, -1022 <= k <= 1023.
static double power_of_2(int k)
{
    return double_of((uint64_t)(1023 + k) << 52);
}

// x without its last 27 bits of 53.
static double cut(double x)
{
    return double_of(bits_of(x) & 0xfffffffff8000000);
}

// a + b exactly (Knuth, TAOCP 2, section 4.2.2, theorem B).
static struct pair sum_of(double a, double b)
{
    double sum = a + b;
    double b_in_it = sum - a;
    double a_in_it = sum - b_in_it;

    return (struct pair){sum, (a - a_in_it) + (b - b_in_it)};
}

// log(1 + r) - r for |r| < 1/250, to 2^-63 r.
static double log_series(double r)
{
    double square = r * r;
    double tail = (1.0 / 3 - r * (1.0 / 4)) + square * (1.0 / 5 - r * (1.0 / 6)) +
                  square * square * (1.0 / 7 - r * (1.0 / 8));

    return square * (r * tail - 0.5);
}

// x is above 0 and finite.
static struct pair log_pair(double x)
{
    uint64_t bits = bits_of(x);
    uint64_t above;
    int k = 0;
    double m;
    double m_high;
    struct pair r;
    struct pair sum;
    const struct log_step *step;

    if (bits < (uint64_t)1 << 52) { // subnormal
        bits = bits_of(x * 0x1p52);
        k = -52;
    }
    above = bits - step_first;
    step = &number_log_steps[above >> 45 & (NUMBER_STEPS - 1)];
    k += (int)((int64_t)above >> 52);
    m = double_of(bits - ((above >> 52) << 52));
    m_high = cut(m);
    // 26 and 27 bits by 12; and the first product is so near to 1 that the difference is exact.
    r = sum_of(m_high * step->inverse - 1, (m - m_high) * step->inverse);
    sum = sum_of(k * log2_high + step->high, r.high); // multiples of 2^-42 below 2^10: exact
    sum.low += (k * log2_low + step->low) + (log_series(r.high) + (r.low - r.low * r.high));
    return sum_of(sum.high, sum.low);
}

double number_log(double x)
{
    if (x > 0 && x < NUMBER_INFINITY)
        return log_pair(x).high;
    if (x == 0)
        return -NUMBER_INFINITY;
    return x > 0 ? x : NOT_A_NUMBER;
}

// exp(r) - 1 for |r| < 1/360.
static double exp_series(double r)
{
    double square = r * r;

    return r + square * ((1.0 / 2 + r * (1.0 / 6)) + square * (1.0 / 24 + r * (1.0 / 120)));
}

// exp(high + low); low is far below high.
static double exp_pair(double high, double low)
{
    int steps;
    int k;
    double r;
    double base;
    double result;

    if (!(high < 710))
        return high > 0 ? NUMBER_INFINITY : high;
    if (high < -746)
        return 0;
    steps = (int)(high * steps_per_one + (high < 0 ? -0.5 : 0.5));
    r = (high - steps * step_high) - (steps * step_low - low); // 18 by 35 bits: exact
    base = number_exp_steps[steps & (NUMBER_STEPS - 1)];
    k = (steps - (steps & (NUMBER_STEPS - 1))) / NUMBER_STEPS;
    result = base + base * exp_series(r);
    if (k >= -1022 && k <= 1023)
        return result * power_of_2(k);
    return result * power_of_2(k / 2) * power_of_2(k - k / 2);
}

double number_exp(double x)
{
    return exp_pair(x, 0);
}

static double power_of_positive(double base, double exponent)
{
    struct pair log = log_pair(base);
    double log_cut = cut(log.high);
    double exponent_cut = cut(exponent);
    double product = exponent * log.high;
    double low;

    if (!(product < 1000 && product > -1000))
        return product > 0 ? NUMBER_INFINITY : 0;
    // The rest of the product: 26 by 26, 26 by 27, 27 by 26 bits are exact.
    low = ((exponent_cut * log_cut - product) + exponent_cut * (log.high - log_cut)) +
          (exponent - exponent_cut) * log_cut;
    low += (exponent - exponent_cut) * (log.high - log_cut) + exponent * log.low;
    return exp_pair(product, low);
}

double number_pow(double base, double exponent)
{
    double magnitude = exponent < 0 ? -exponent : exponent;

    if (base > 0 && base < NUMBER_INFINITY && magnitude < NUMBER_INFINITY)
        return power_of_positive(base, exponent);
    if (exponent == 0 || base == 1)
        return 1;
    if (!(base >= 0) || exponent != exponent)
        return NOT_A_NUMBER;
    return (base > 1) == (exponent > 0) ? NUMBER_INFINITY : 0;
}

// For |x| <= 0.35: the series to the 15th power, whose next term is below 2^-67 x.
static double expm1_series(double x)
{
    static const double parts[] = {1.0 / 15, 1.0 / 14, 1.0 / 13, 1.0 / 12, 1.0 / 11,
                                   1.0 / 10, 1.0 / 9,  1.0 / 8,  1.0 / 7,  1.0 / 6,
                                   1.0 / 5,  1.0 / 4,  1.0 / 3,  1.0 / 2};
    double sum = 0;

    for (unsigned i = 0; i < sizeof parts / sizeof parts[0]; i++)
        sum = (sum + 1) * (x * parts[i]);
    return x + x * sum;
}

double number_expm1(double x)
{
    if (x >= -0.35 && x <= 0.35)
        return expm1_series(x);
    return number_exp(x) - 1;
}

// log(1 + x) = log(u) + log(1 + lost/u), where u is 1 + x as a double and lost what it lacks.
double number_log1p(double x)
{
    struct pair u = sum_of(1, x);

    if (!(x > -1 && x < NUMBER_INFINITY))
        return number_log(u.high);
    return log_pair(u.high).high + u.low / u.high;
}

double number_sqrt(double x)
{
    return __builtin_sqrt(x);
}

double number_unit_of(uint64_t bits)
{
    return ((double)(bits >> 12) + 0.5) * 0x1p-52;
}

double number_unit(struct rng *rng)
{
    return number_unit_of(rng_u64(rng));
}
