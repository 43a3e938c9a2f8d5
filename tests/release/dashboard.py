# SPDX-License-Identifier: Apache-2.0
"""dashboard.py DASHBOARD.json HOST:PORT [TITLE=VALUE...]

Sends every query of a Grafana dashboard to Prometheus. Fails unless each returns a number and the
named panels show these values.
"""
import json
import re
import sys
import urllib.parse
import urllib.request

VARIABLES = {'$job': 'quorate', '$instance': '.*', '$__rate_interval': '5m'}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def results_of(address, query):
    for name, value in VARIABLES.items():
        query = query.replace(name, value)
    url = f'http://{address}/api/v1/query?' + urllib.parse.urlencode({'query': query})
    with OPENER.open(url, timeout=30) as response:
        return json.load(response)['data']['result']


def faults_of(dashboard, address, expected):
    for variable in dashboard['templating']['list']:
        match = re.fullmatch(r'label_values\((.*), (\w+)\)', variable['query'])
        if match and not any(match[2] in one['metric'] for one in results_of(address, match[1])):
            yield f'the variable {variable["name"]} has no value'
    for panel in dashboard['panels']:
        wanted = expected.pop(panel['title'], None)
        for target in panel['targets']:
            results = results_of(address, target['expr'])
            values = [one['value'][1] for one in results if one['value'][1] != 'NaN']
            if not values or (wanted is not None and values != [wanted]):
                yield f'{panel["title"]}: {target["expr"]} returns {values}'
            for label in re.findall(r'{{(\w+)}}', target.get('legendFormat', '')):
                if not all(label in one['metric'] for one in results):
                    yield f'{panel["title"]}: the legend needs the label {label}'
    for title in expected:
        yield f'there is no panel {title}'


def main():
    path, address, *pairs = sys.argv[1:]
    with open(path, encoding='utf-8') as file:
        dashboard = json.load(file)
    faults = list(faults_of(dashboard, address, dict(pair.split('=') for pair in pairs)))
    sys.exit('\n'.join(faults) or 0)


main()
