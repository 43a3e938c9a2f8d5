// SPDX-License-Identifier: Apache-2.0
//
// `quorate-sim explore` on a free port, and headless Chromium on its page.
'use strict';

const {spawn} = require('child_process');
const {Browser} = require('./browser.js');

const PATIENCE_MS = 60000;

// Runs in the page. A narrow window scrolls, but must show the picture and its Play button at once.
function findOverflow() {
    const boxes = [document.documentElement,
        ...document.querySelectorAll('.column, #narration, .picture')];
    const cards = [...document.querySelectorAll('.card')].map((one) => one.getBoundingClientRect());
    const play = document.getElementById('play').getBoundingClientRect();

    return [...boxes.filter((box) => box.scrollWidth > box.clientWidth + 1 ||
        (innerWidth > 1020 && box.scrollHeight > box.clientHeight + 1)).map(
        (box) => `${box.id || box.className || 'the page'} scrolls`),
    ...cards.filter((a, i) => cards.slice(0, i).some((b) => a.left < b.right && b.left < a.right &&
        a.top < b.bottom && b.top < a.bottom)).map(() => 'cards overlap'),
    ...play.bottom > innerHeight ? ['Play is below the fold'] : []];
}

class Explorer extends Browser {
    // `look` saves screenshots in the folder `pictures`, if that is given.
    async start(simulator, pictures) {
        this.pictures = pictures;
        this.server = spawn(simulator, ['explore', '--port', '0'],
            {stdio: ['ignore', 'pipe', 'inherit']});
        this.url = await new Promise((resolve, reject) => {
            this.server.stdout.once('data', (line) => resolve(String(line).trim()));
            this.server.once('exit', () => reject(new Error('the server has ended')));
        });
        this.problems = []; // exceptions, and violations of the content security policy
        this.requests = [];
        this.listeners.push(({method, params}) => {
            if (method === 'Runtime.exceptionThrown')
                this.problems.push(params.exceptionDetails.exception?.description);
            if (method === 'Log.entryAdded' && params.entry.source === 'security')
                this.problems.push(params.entry.text);
            if (method === 'Network.requestWillBeSent')
                this.requests.push(params.request.url);
        });
        await this.open();
        await this.call('Runtime.enable');
        await this.call('Log.enable');
        await this.setSize(1366, 660);
        await this.load(this.url);
    }

    setSize(width, height) {
        return this.call('Emulation.setDeviceMetricsOverride',
            {width, height, deviceScaleFactor: 1, mobile: false});
    }

    async load(url) {
        await this.go('about:blank'); // a new fragment alone would not load the page
        await this.go(url);
        // A full history first drops the entries that no real click has made, even recent ones.
        await this.call('Page.resetNavigationHistory');
        await this.choose('speed', 'Infinity');
    }

    async reload() {
        const loaded = this.event('Page.loadEventFired');

        while (await this.evaluate('amendment !== null')) // the address lags a little
            await new Promise((resolve) => setTimeout(resolve, 50));
        await this.call('Page.reload');
        await loaded;
        await this.choose('speed', 'Infinity');
    }

    async back() {
        await this.run(() => new Promise((resolve) => {
            addEventListener('popstate', () => resolve(), {once: true});
            history.back();
        }));
        await this.idle();
    }

    overflow() {
        return this.run(findOverflow);
    }

    // Checks the layout in a narrow window and on a laptop.
    async look(name) {
        const sizes = [[1920, 970, 'dark'], [683, 700, 'light'], [1366, 660, 'light']];

        for (const [width, height, colors] of sizes.slice(this.pictures ? 0 : 1)) {
            await this.setSize(width, height);
            for (const problem of await this.overflow())
                this.problems.push(`${name}, ${width} wide: ${problem}`);
            if (!this.pictures)
                continue;
            await this.setColors(colors);
            await this.takePicture(`${this.pictures}/${name}-${width}.png`);
        }
    }

    // Calls the function in the page.
    run(code, ...values) {
        return this.evaluate(`(${code})(...${JSON.stringify(values)})`);
    }

    // Waits until the page has no request in progress.
    idle() {
        return this.run(async (patience) => {
            const end = Date.now() + patience;

            while (document.body.getAttribute('aria-busy') !== 'false') {
                if (Date.now() > end)
                    throw new Error('the page stays busy');
                await new Promise((resolve) => setTimeout(resolve, 5));
            }
        }, PATIENCE_MS);
    }

    async click(id) {
        await this.run((name) => document.getElementById(name).click(), id);
        await this.idle();
    }

    // Sets a field, a list, a slider or a check box.
    async choose(id, value) {
        await this.run((name, chosen) => {
            const control = document.getElementById(name);

            control[control.type === 'checkbox' ? 'checked' : 'value'] = chosen;
            ['input', 'change'].forEach((type) => control.dispatchEvent(new Event(type)));
        }, id, value);
        await this.idle();
    }

    texts(selector) {
        return this.run((all) => [...document.querySelectorAll(all)].map((one) => one.textContent),
            selector);
    }

    async text(id) {
        return (await this.texts(`#${id}`))[0];
    }

    async close() {
        if (this.server)
            this.server.kill();
        await super.close();
    }
}

module.exports = {Explorer};
